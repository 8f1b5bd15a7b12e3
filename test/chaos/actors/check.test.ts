/** The rules of the actors' chaos run: a good history breaks none, and each is broken by what it forbids. */
import { describe, expect, it } from "vitest";
import { type AccountHistory, checkAccount, type Loss } from "./check.js";
import { appended, type Sequence } from "./sequence.js";

const sequence = (...numbers: number[]): Sequence => numbers.reduce<Sequence>(appended, []);

/** An account that was sent three events and has applied `numbers`, with everything that they cause. */
function history(numbers: number[], more: Partial<AccountHistory> = {}): AccountHistory {
  return {
    id: "a",
    sent: 3,
    losses: [],
    events: sequence(...numbers),
    notes: sequence(...numbers),
    timers: { fired: 0, sum: 0, pending: 0 },
    posts: { sent: 0, hub: [], archive: [] },
    watcher: null,
    ...more,
  };
}

const broken = (numbers: number[], more?: Partial<AccountHistory>): string[] =>
  checkAccount(history(numbers, more)).map(({ rule }) => rule);

const lost = (...numbers: number[]): Loss => ({ lost: numbers, repeated: [] });
const repeated = (...numbers: number[]): Loss => ({ lost: numbers, repeated: numbers });

describe("events", () => {
  it("are applied once and in order", () => {
    expect(broken([1, 2, 3])).toEqual([]);
    expect(broken([1, 2, 2, 3], { notes: sequence(1, 2, 3) })).toEqual(["doubled"]);
    expect(broken([1, 3, 2])).toEqual(["reordered"]);
    expect(broken([1, 2])).toEqual(["lost"]);
  });

  it("may be missing only if the database lost them", () => {
    expect(broken([1, 3], { losses: [lost(2)] })).toEqual([]);
    expect(checkAccount(history([3], { losses: [lost(2)] }))).toEqual([
      { rule: "lost", text: "a: events missing that the database did not lose, or that were repeated: 1" },
    ]);
  });

  it("count exactly once if they are repeated after their loss", () => {
    expect(broken([1, 3, 2], { losses: [repeated(2)] })).toEqual([]);
    expect(broken([1, 3], { losses: [repeated(2)] })).toEqual(["lost"]);
    expect(broken([1, 2, 3, 2], { losses: [repeated(2)] })).toContain("doubled");
  });

  it("are excused by the last failover that touched them", () => {
    expect(broken([1, 3], { losses: [repeated(2), lost(2)] })).toEqual([]);
    expect(broken([1, 3], { losses: [lost(2), { lost: [], repeated: [2] }] })).toEqual(["lost"]);
  });

  it("keep their order beside one that the database lost", () => {
    expect(broken([3, 2, 1], { losses: [repeated(2)] })).toEqual(["reordered"]);
  });
});

describe("what an event causes", () => {
  it("includes one note, also if the database lost the event", () => {
    const losses = [lost(2)];
    expect(broken([1, 2, 3], { losses, notes: sequence(1, 3) })).toEqual(["halfApplied"]);
    expect(broken([1, 3], { losses, notes: sequence(1, 2, 3) })).toEqual(["halfApplied"]);
    expect(broken([1, 2, 3], { losses, notes: sequence(1, 2, 2, 3) })).toEqual(["doubled"]);
    expect(broken([1, 2, 3], { losses, notes: sequence(1, 3, 2) })).toEqual(["reordered"]);
  });

  it("includes one timer for every fourth event that the account has", () => {
    const withTimers = (fired: number, sum: number, pending = 0): string[] =>
      broken([1, 2, 3, 4], { sent: 4, timers: { fired, sum, pending } });
    expect(withTimers(1, 4)).toEqual([]);
    expect(withTimers(0, 0, 1)).toEqual(["halfApplied"]);
    expect(withTimers(2, 8)).toEqual(["doubled"]);
    expect(withTimers(1, 8)).toEqual(["doubled"]);
    expect(withTimers(1, 4, 1)).toEqual(["doubled"]);
    expect(broken([1, 2, 3], { sent: 4, losses: [lost(4)] })).toEqual([]);
  });

  it("includes each post of a burst, in the hub and in the archive", () => {
    const withPosts = (hub: Sequence, archive: Sequence): string[] =>
      broken([1, 2, 3], { posts: { sent: 2, hub, archive } });
    expect(withPosts(sequence(1, 2), sequence(1, 2))).toEqual([]);
    expect(withPosts(sequence(1), sequence(1))).toEqual(["halfApplied"]);
    expect(withPosts(sequence(1, 2), sequence(2))).toEqual(["halfApplied"]);
    expect(withPosts(sequence(1, 2), sequence(1, 2, 1))).toEqual(["doubled"]);
  });
});

describe("a watcher", () => {
  it("ends at the final state", () => {
    expect(broken([1, 2, 3], { watcher: { events: sequence(1, 2), vanished: [] } })).toEqual(["watcher"]);
    const watcher = { events: sequence(1, 2, 3), vanished: [] };
    expect(broken([1, 2, 3], { watcher })).toEqual([]);
    expect(broken([1, 2], { watcher, losses: [lost(3)] })).toEqual(["watcher"]);
  });

  it("goes back only with the database", () => {
    const watcher = { events: sequence(1, 2, 3), vanished: [3] };
    expect(broken([1, 2, 3], { watcher })).toEqual(["watcher"]);
    expect(broken([1, 2, 3], { watcher, losses: [repeated(3)] })).toEqual([]);
  });
});
