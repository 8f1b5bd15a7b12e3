/** Each excuse of the rules has a made-up history that it excuses, and one that it must not. */
import { expect, it } from "vitest";
import { type Answer, type Call, type Fault, History, type Start } from "./history.js";
import { Rules } from "./rules.js";

function start(number: number, replica: string, calledMs: number, changes: Partial<Start> = {}): Start {
  const times = { calledMs, wallMs: calledMs, resolvedMs: calledMs + 20, stopCalledMs: Infinity, endedMs: Infinity };
  const lists = { bootsMs: [calledMs], crashesMs: [], states: [], applied: [], timers: [], notes: [] };
  return { number, id: "a", replica, end: null, invocations: 0, ...times, ...lists, ...changes };
}

function call(verb: Call["verb"], calledMs: number, answeredMs: number, answer: Answer): Call {
  return { number: 9, verb, id: "a", replica: "r3", calledMs, answeredMs, answer };
}

function brokenBy(starts: Start[], calls: Call[] = [], faults: Fault[] = []) {
  const history = new History({ failoverMs: 5_000, restart: "temporary", ids: ["a"], hasDurable: false }, () => 9_000);
  history.starts.push(...starts);
  history.calls.push(...calls);
  history.faults.push(...faults);
  new Rules(history).check();
  return history.broken.map(({ invariant }) => invariant);
}

const replacedAt = (endedMs: number) => ({ end: "replaced", endedMs }) as const;

it.each([
  { laterByMs: 5, broken: [] },
  { laterByMs: 15, broken: ["newest-wins"] },
])("judges a start that loses to one $laterByMs ms earlier as $broken", ({ laterByMs, broken }) => {
  expect(brokenBy([start(1, "r1", 100), start(2, "r2", 100 + laterByMs, replacedAt(130))])).toEqual(broken);
});

it("excuses ACTOR_NOT_FOUND only for an event that a replacement may have interrupted", () => {
  const notFound = (outcome: string) => call("send", 990, 1_030, { type: "error", code: "ACTOR_NOT_FOUND", outcome });
  const replaced = [start(1, "r1", 100, replacedAt(1_010)), start(2, "r2", 1_000)];
  expect(brokenBy(replaced, [notFound("unknown")])).toEqual([]);
  expect(brokenBy(replaced, [notFound("notStarted")])).toEqual(["found"]);
  expect(brokenBy([start(1, "r1", 100)], [notFound("unknown")])).toEqual(["found"]);
});

it.each([
  { when: "before", endedMs: 120, broken: [] },
  { when: "after", endedMs: 125, broken: ["found"] },
])("judges a null for an id whose start was replaced $when it resolved as $broken", ({ endedMs, broken }) => {
  const starts = [start(1, "r1", 100, replacedAt(endedMs)), start(2, "r2", 110, { resolvedMs: 200 })];
  expect(brokenBy(starts, [call("get", 130, 140, { type: "null" })])).toEqual(broken);
});

it.each([
  { kind: "kill", broken: [] },
  { kind: "stop", broken: ["messages", "found"] },
] as const)("judges a lost message and a failed call during a $kind as $broken", ({ kind, broken }) => {
  const sender = start(1, "r1", 100, { end: "stopped", endedMs: 1_000, notes: [7] });
  const failed = call("get", 1_010, 1_030, { type: "error", code: "ACTOR_UNAVAILABLE", outcome: "notStarted" });
  const fault: Fault = { kind, replicas: ["r1"], fromMs: 1_000, toMs: 1_100, hitsRoot: false };
  expect(brokenBy([sender], [failed], [fault])).toEqual(broken);
});
