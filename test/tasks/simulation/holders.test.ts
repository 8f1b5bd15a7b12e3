/** Histories for the checker's excuses: an abandoned handler, and one that a stop has left behind. */
import { describe, expect, it } from "vitest";
import type { UsedLease } from "../../../src/coordination/client/used-lease.js";
import type { RunningTask, TaskOptions } from "../../../src/services.js";
import type { Leaf, Stage } from "../../coordination/simulation/stage.js";
import { Holders } from "./holders.js";

interface History {
  /** When the second handler begins. The first has begun at 0, and still runs. */
  readonly atMs: number;
  readonly timeoutMs?: number;
  /** How far the stop of the first handler's node has come. */
  readonly stop?: "begun" | "lastCall";
}

/** The second handler competes for what the first one holds. */
const CONFLICTS = [
  { what: "task", id: "x", leaf: "b", options: {}, problem: "x has 2 living tokens" },
  { what: "key", id: "y", leaf: "b", options: { limit: { key: "k", max: 1 } }, problem: "2 run with the key k" },
  { what: "slots", id: "y", leaf: "a", options: { cost: 2 }, problem: "a uses 4 of 2 slots" },
] as const;

function problemsOf(conflict: (typeof CONFLICTS)[number], history: History, isRevocable = false): readonly string[] {
  const problems: string[] = [];
  const stage = { nowMs: 0, note: () => {}, breaks: (problem: string) => void problems.push(problem) };
  const holders = new Holders(stage as unknown as Stage);
  const leaves = { a: { name: "a", host: { isAlive: true } }, b: { name: "b", host: { isAlive: true } } };
  const begin = (id: string, leaf: "a" | "b", options: TaskOptions) => {
    const [stopping, lastCall] = [new AbortController(), new AbortController()];
    const lease = { state: "held", signal: stopping.signal, lastCall: lastCall.signal } as unknown as UsedLease;
    const task = { id, token: stage.nowMs, signal: stopping.signal } as RunningTask;
    const holder = { leaf: leaves[leaf] as Leaf, lease, task, options, startedMs: stage.nowMs, isSuspect: false };
    holders.begin(holder, { isRevocable });
    return { stopping, lastCall };
  };
  const { atMs, stop, ...timeout } = history;
  const first = begin("x", "a", { type: "t", ...conflict.options, ...timeout });
  if (stop !== undefined) first.stopping.abort();
  if (stop === "lastCall") first.lastCall.abort();
  stage.nowMs = atMs;
  begin(conflict.id, conflict.leaf, { type: "t", ...conflict.options });
  return problems;
}

describe.for(CONFLICTS)("a second handler on the same $what", (conflict) => {
  it.for<History>([
    { timeoutMs: 300, atMs: 5_300 },
    { timeoutMs: 8_000, atMs: 16_000 },
    { stop: "lastCall", atMs: 100 },
  ])("is excused in %o", (history) => {
    expect(problemsOf(conflict, history)).toEqual([]);
  });

  it.for<History>([
    { timeoutMs: 300, atMs: 5_200 },
    { timeoutMs: 8_000, atMs: 15_000 },
    { atMs: 3_600_000 },
    { stop: "begun", atMs: 100 },
  ])("is not excused in %o", (history) => {
    expect(problemsOf(conflict, history)).toContain(conflict.problem);
  });
});

it("a revoked task may start again only after the grace period", () => {
  expect(problemsOf(CONFLICTS[0], { atMs: 5_000 }, true)).toEqual([]);
  expect(problemsOf(CONFLICTS[0], { atMs: 4_900 }, true)).toEqual([
    "x starts again within the grace period of its handler",
  ]);
});
