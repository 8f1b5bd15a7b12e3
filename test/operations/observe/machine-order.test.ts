/** The order of the steps in the sequence diagram and the inspector, and the diagram's bounds. */
import { expect, test } from "vitest";
import { messagesInOrder } from "../../../src/operations/dashboard/inspector/messages.js";
import type { OffsetRange } from "../../../src/operations/observe/machine-sequence/clocks.js";
import { Timeline } from "../../../src/operations/observe/machine-sequence/order.js";
import { inOrderOfWhole, onCommonClock } from "../../../src/operations/observe/machine-sequence/ordered-steps.js";
import type { SequenceEvent } from "../../../src/operations/observe/sequence.js";
import {
  chooseColumns,
  type History,
  type MachineStep,
  shortened,
} from "../../../src/operations/observe/machine-sequence/selection.js";

function step(to: string, event: string, from = "", atMs = 0): MachineStep {
  return { to, event, from, isFromMachine: from !== "", atMs, state: "", missingBefore: 0 };
}

function historyOf(steps: readonly MachineStep[], offset: OffsetRange | null = null): History {
  return { name: steps[0]?.to ?? "", type: "node", status: "active", state: "", problem: "", offset, steps };
}

function inOrder(histories: readonly (readonly MachineStep[])[], offsets: readonly OffsetRange[] = []): MachineStep[] {
  const whole = onCommonClock(histories.map((steps, place) => historyOf(steps, offsets[place])));
  return inOrderOfWhole(whole, whole, () => true);
}

test("machines that answer each other within one millisecond keep the order of cause and effect", () => {
  const a = [step("a", "1"), step("a", "4", "c")];
  const b = [step("b", "2", "a"), step("b", "5", "a")];
  const c = [step("c", "3", "b")];
  for (const histories of [
    [a, b, c],
    [c, b, a],
    [b, a, c],
  ]) {
    expect(inOrder(histories).map(({ event }) => event)).toEqual(["1", "2", "3", "4", "5"]);
  }
});

test("a step that is not shown still tells which machine has begun", () => {
  const kitchen = [step("kitchen", "(start)", "", 1), step("kitchen", "cook", "waiter", 5)];
  const waiter = [step("waiter", "order", "", 5), step("waiter", "accepted", "kitchen", 5)];
  const isWanted = ({ event }: { event: string }) => event !== "order";
  const whole = onCommonClock([historyOf(kitchen), historyOf(waiter)]);
  const eventsOf = (...shown: (typeof kitchen)[]) => {
    const histories = shown.map((steps) => historyOf(steps.filter(isWanted)));
    return inOrderOfWhole(histories, whole, isWanted).map(({ event }) => event);
  };
  expect(inOrder([kitchen, waiter.filter(isWanted)]).at(-1)?.event).toBe("cook");
  expect(eventsOf(kitchen, waiter)).toEqual(["(start)", "cook", "accepted"]);
  expect(eventsOf(kitchen.slice(1), waiter)).toEqual(["cook", "accepted"]);
});

test("an effect follows its cause, although the correction of its clock is a little wrong", () => {
  const histories = [
    [step("late", "add", "bell", 1_097)],
    [step("bell", "ring", "", 100)],
    [step("other", "tick", "", 99)],
  ];
  const exact = { minMs: 0, maxMs: 0 };
  const eventsWith = (errorMs: number) =>
    inOrder(histories, [{ minMs: 1_000 - errorMs, maxMs: 1_000 + errorMs }, exact, exact]).map(({ event }) => event);
  expect(eventsWith(3)).toEqual(["ring", "add", "tick"]);
  expect(eventsWith(2)).toEqual(["add", "tick", "ring"]);
});

test("a machine's own order outlasts a clock that is set back", () => {
  const ordered = inOrder([[step("a", "1", "", 9), step("a", "2", "", 1)]]);
  expect(ordered.map(({ event }) => event)).toEqual(["1", "2"]);
});

test("only a clock that differs from the others by more than a round trip is corrected", () => {
  const leads = [{ minMs: 5_098, maxMs: 5_102 }, { minMs: 95, maxMs: 103 }, null, { minMs: 97, maxMs: 140 }];
  const corrected = onCommonClock(leads.map((offset) => historyOf([], offset)));
  expect(corrected.map(({ estimate }) => estimate.offsetMs)).toEqual([5_000, 0, 0, 0]);
});

test("a slow answer counts for the clock of most machines, although it also fits the reader's", () => {
  const leads = [
    { minMs: -5, maxMs: 40 },
    { minMs: 18, maxMs: 22 },
  ];
  const corrected = onCommonClock(leads.map((offset) => historyOf([], offset)));
  expect(corrected.map(({ estimate }) => estimate.offsetMs)).toEqual([0, 0]);
});

test("a step waits for the round that may bring its cause", () => {
  const timeline = new Timeline<{ atMs: number; errorMs: number; clock: object; cause: string | null }>();
  const effect = { atMs: 99, errorMs: 3, clock: {}, cause: "bell" };
  const cause = { atMs: 100, errorMs: 0, clock: {}, cause: null };
  timeline.add("late", [effect]);
  expect(timeline.take(100)).toEqual([]);
  timeline.add("bell", [cause]);
  expect(timeline.take(200)).toEqual([cause, effect]);
});

test("no message arrives before it was sent, whatever the nodes' clocks say", () => {
  const message = (from: string, to: string, seq: number, atMs: number) =>
    ({ from, to, kind: "command", seq, atMs }) as SequenceEvent;
  const byNode = new Map([
    ["b", [message("a", "b", 2, 10), message("b", "a", 3, 11)]],
    ["a", [message("a", "c", 1, 5_000), message("a", "b", 2, 5_001), message("b", "a", 3, 5_002)]],
  ]);
  expect(messagesInOrder(byNode).map(({ path, event }) => path + event.seq)).toEqual(["a1", "a2", "b2", "b3", "a3"]);
});

test("a busy machine does not push out the steps of a quiet one, and its own are counted", () => {
  const history = (name: string, length: number): History => {
    const steps = Array.from({ length }, () => step(name, "ping"));
    return { name, type: "node", status: "active", state: "", problem: "", offset: null, steps };
  };
  const [busy, quiet] = shortened([history("busy", 1_000), history("quiet", 10)]);
  expect([busy?.steps.length, busy?.steps[0]?.missingBefore, quiet?.steps.length]).toEqual([490, 510, 10]);
});

test("senders that have ended leave their columns to machines that run, unless their event was ignored", () => {
  const fromMachine = (from: string) => ({ ...step("hub", "done", from), isFromMachine: true });
  const history = (name: string, steps: History["steps"]): History => {
    return { name, type: "node", status: "active", state: "", problem: "", offset: null, steps };
  };
  const gone = Array.from({ length: 8 }, (_, n) => `job${n}`);
  const hub = history("hub", [
    { ...fromMachine("job0"), whyIgnored: "no transition" },
    ...gone.slice(1).map(fromMachine),
  ]);
  const others = Array.from({ length: 10 }, (_, n) => history(`other${n}`, [step(`other${n}`, "tick")]));
  const columns = chooseColumns([hub, ...others], "", new Set(gone));
  expect(columns).toEqual(["hub", "job0", ...others.map(({ name }) => name)]);
});
