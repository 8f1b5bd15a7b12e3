/** Which guards are named for an ignored event. Each machine also runs, to show that it ignores the event. */
import { expect, test } from "vitest";
import { and, createActor, createMachine, not, or, stateIn } from "xstate";
import { createMachine as createOldestMachine } from "xstate-oldest";
import { recordedRefusal } from "../../src/statechart/refusing-guards.js";
import { XSTATE_HAS } from "../support/xstate-features.js";

const guards = { paid: () => false, stocked: () => false, open: () => false, locked: () => true };
const when = (guard: unknown) => ({ guard, actions: () => {} });
const nested = (inner: unknown, outer: unknown) => ({ initial: "a", states: { a: { on: inner } }, on: outer });
const regions = (left: unknown, right: unknown) => ({
  type: "parallel",
  states: { left: { on: left }, right: { on: right } },
  on: { "go.on": when("open") },
});

test.for<[string, object, string[] | undefined]>([
  ["no transition", { on: { other: when("paid") } }, undefined],
  ["an inactive state", { initial: "a", states: { a: {}, b: { on: { "go.on": when("paid") } } } }, undefined],
  ["several transitions", { on: { "go.on": [when("paid"), when({ type: "stocked" })] } }, ["paid", "stocked"]],
  ["an inline guard", { on: { "go.on": { guard: () => false, actions: () => {} } } }, ["inline"]],
  ["a parent", nested({ "go.on": when("paid") }, { "go.on": when("open") }), ["paid", "open"]],
  ["wildcards", { on: { "*": when("open"), "go.*": when("paid"), "no.*": when("stocked") } }, ["paid", "open"]],
  ["a forbidden event", nested({ "go.on": {} }, { "go.on": when("open") }), undefined],
  ["a guard that forbids", nested({ "go.on": { guard: "locked" } }, { "go.on": when(undefined) }), ["not(locked)"]],
  ["regions", regions({ "go.on": when("paid") }, { "go.on": when("stocked") }), ["paid", "stocked", "open"]],
  ["a region that forbids", regions({ "go.on": when("paid") }, { "go.on": {} }), ["paid"]],
  [
    "combined guards",
    { initial: "a", states: { a: {}, b: {} }, on: { "go.on": when(and([not("paid"), or(["open", stateIn("b")])])) } },
    ["and(not(paid), or(open, stateIn(b)))"],
  ],
])("names the guards for %s", ([, config, refusedBy]) => {
  const machine = createMachine(config as never, { guards });
  const snapshot = createActor(machine).getSnapshot();
  expect(snapshot.can({ type: "go.on" })).toBe(false);
  expect(recordedRefusal(machine, snapshot.value, "go.on").refusedBy).toEqual(refusedBy);
});

test("names a wildcard's guard beside an exact type only if that XState tries it", () => {
  const config = { on: { go: when("paid"), "*": when("open") } } as never;
  const tried = XSTATE_HAS.wildcardFallback ? ["paid", "open"] : ["paid"];
  expect(recordedRefusal(createMachine(config), {}, "go").refusedBy).toEqual(tried);
  expect(recordedRefusal(createOldestMachine(config) as never, {}, "go").refusedBy).toEqual(["paid"]);
});
