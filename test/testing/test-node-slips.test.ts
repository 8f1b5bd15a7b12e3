/** A generated test fails for a misspelt event or an unknown target, without any assertion on its report. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine, raise, sendParent } from "xstate";
import { z } from "zod";
import { actorKind, liveKind, sendToActor } from "../../src/app.js";
import { sendToNode } from "../../src/index.js";
import { NodeTestError, testActor, testNode } from "../../src/testing/index.js";
import { failureOf, RACES, tree } from "./generated-kit.js";

const events = [{ type: "go" }];
const SUBTREE = { subtree: true, maxSteps: 60 };
const MODES: [string, object][] = [
  ["no option", {}],
  ["maxSteps", { maxSteps: 60 }],
  ["subtree", SUBTREE],
  ["races", { ...RACES, maxSteps: 40 }],
  ["outside", { ...RACES, maxSteps: 20, outside: {} }],
];
const on = (type: string, actions: unknown = () => {}): AnyStateMachine =>
  createMachine({ on: { [type]: { actions: actions as never } } });
const sending = (target: unknown, type = "start"): AnyStateMachine => on("go", sendToNode(target as string, { type }));
const pump = { id: "pump", machine: on("start") };

/** Returns the error, after it has seen that its message replays. */
async function errorOf(node: object, options: object = {}): Promise<NodeTestError> {
  const test = (more: object) => testNode(tree({ logger: "silent", ...node }), { events, ...options, ...more });
  const error: unknown = await test({}).catch((thrown: unknown) => thrown);
  if (!(error instanceof NodeTestError)) throw new Error(`no failure, but ${JSON.stringify(error)}`, { cause: error });
  expect(await failureOf(test({ replay: error.message }))).toBe(error.message);
  return error;
}

const reportOf = (node: object, options: object = {}) =>
  testNode(tree({ logger: "silent", ...node }), { events, ...options });

describe.each(MODES)("with %s", (_, options) => {
  it("fails for a misspelt event to a child", async () => {
    const { reason, path, report } = await errorOf({ machine: sending("pump", "strat"), children: [pump] }, options);
    expect(reason).toMatch(/^top sent strat to top\.pump, .*did you mean start\?\nCorrect the event's type/);
    expect(path.filter((line) => line.startsWith("send go"))).toHaveLength(1);
    expect(report?.unknownEvents).toHaveLength(1);
    expect(report?.model !== undefined).toBe("outside" in options);
  });

  it("fails for an unknown target", async () => {
    const { reason, path, report } = await errorOf({ machine: sending("pmup"), children: [pump] }, options);
    expect(reason).toBe(
      "top sent start to top.pmup, which has existed on no path\nCorrect the id (top has pump), or declare that child in children.",
    );
    expect(path.at(-1)).toMatch(/^send go/);
    expect(report?.unknownTargets).toEqual(["top.pmup"]);
  });

  it("passes an event that is ignored on purpose", async () => {
    const report = await reportOf({ machine: sending("pump", "audit"), children: [pump] }, options);
    expect(report.unknownEvents).toHaveLength(1);
  });
});

describe("a misspelt event", () => {
  const machine = createMachine({ on: { go: { actions: sendToNode("pump", { type: "start" }) }, filled: {} } });
  const children = [{ id: "pump", machine: on("start", sendParent({ type: "fillled" })) }];

  it("of sendParent fails, and its path passes after the fix", async () => {
    const { reason, message } = await errorOf({ machine, children }, SUBTREE);
    expect(reason).toContain("top.pump sent fillled to top");
    await reportOf({ machine, children: [pump] }, { ...SUBTREE, replay: message });
  });

  it("is named beside the failed check that it has caused", async () => {
    const check = (_: unknown, { event }: { event: unknown }): void => expect(event).toBeUndefined();
    const { reason, report } = await errorOf({ machine, children }, { ...SUBTREE, check });
    expect(reason).toMatch(/^the check has failed[^]*\nAlso, top\.pump sent fillled/);
    expect(report).toMatchObject({ isComplete: false });
  });

  it("fails within one node too", async () => {
    const inner = createMachine({ entry: sendParent({ type: "fillled" }) });
    const invoking = createMachine({ invoke: { id: "tank", src: inner }, on: { go: {}, filled: {} } });
    expect((await errorOf({ machine: invoking })).reason).toContain("tank in top sent fillled to top");
    const raising = (type: string) => createMachine({ on: { go: { actions: raise({ type }) }, filled: {} } });
    expect((await errorOf({ machine: raising("fillled") })).reason).toContain("top sent fillled to top");
    await reportOf({ machine: raising("audit") });
  });

  it("passes if the receiver's schema may rename it", async () => {
    const machineOptions = { events: z.object({ type: z.string() }).transform(() => ({ type: "start" })) };
    const report = await reportOf({ machine: sending("pump", "strat"), children: [{ ...pump, machineOptions }] });
    expect(report.unknownEvents).toEqual([]);
  });

  it.each([actorKind, liveKind] as (typeof actorKind)[])(
    "fails on its way to and from an actor (%#)",
    async (kindOf) => {
      const meter = kindOf("meter", on("count"));
      const toMeter = on("go", sendToActor(meter, "m", { type: "cuont" }));
      expect((await errorOf({ machine: toMeter })).reason).toContain("top sent cuont to the kind meter");
      const from = async (action: unknown): Promise<string> => {
        const actors = [
          { kind: kindOf("bell", createMachine({ after: { 10: { actions: action as never } } })), id: "b" },
        ];
        return (await errorOf({ machine: on("go"), children: [pump] }, { ...SUBTREE, actors })).reason;
      };
      expect(await from(sendToNode("top.pump", { type: "strat" }))).toContain("bell/b sent strat to top.pump");
      expect(await from(sendToNode("top.pmup", { type: "start" }))).toContain("bell/b sent start to top.pmup");
      expect(await from(sendToActor(meter, "m", { type: "cuont" }))).toContain("the kind bell sent cuont");
    },
  );

  it.each([
    ["cuont", /the kind till sent cuont to the kind meter.*did you mean count/],
    ["audit", /^$/],
  ])("is judged by testActor too (%s)", async (type, failure) => {
    const till = actorKind("till", on("go", sendToActor(actorKind("meter", on("count")), "m", { type })));
    expect(await failureOf(testActor(till, { events, faults: [] }))).toMatch(failure);
  });
});

describe("a target that has existed on no path", () => {
  const lister = (target: string, template: AnyStateMachine) => ({
    machine: createMachine({
      context: { ids: [] as string[] },
      on: {
        go: { actions: [assign({ ids: ["job"] }), sendToNode(target, { type: "start" })] },
        done: { actions: assign({ ids: [] }) },
      },
    }),
    machineOptions: {
      children: ({ context }: { context: { ids: string[] } }) => context.ids.map((id) => ({ id })),
    },
    supervision: { template: { machine: template } },
  });

  it("fails beside listed children", async () => {
    const { reason } = await errorOf(lister("jbo", pump.machine));
    expect(reason).toContain("top.jbo, which has existed on no path\nCorrect the id, or add a sample");
  });

  it("is not a child that comes and goes within one step", async () => {
    const report = await reportOf(lister("job", on("start", sendParent({ type: "done" }))));
    expect(report.unknownTargets).toEqual([]);
  });

  it("fails if it is the bare id of a sibling", async () => {
    const children = [pump, { id: "panel", machine: createMachine({ entry: sendToNode("pump", { type: "start" }) }) }];
    expect((await errorOf({ machine: on("go"), children }, SUBTREE)).reason).toContain("write top.pump");
  });

  it("fails if it is an actor of a listed kind", async () => {
    const meter = actorKind("meter", on("count"));
    const machine = on("go", sendToActor(meter, "n", { type: "count" }));
    const { reason } = await errorOf({ machine }, { ...SUBTREE, actors: [{ kind: meter, id: "m" }] });
    expect(reason).toContain("top sent count to meter/n");
  });

  it("passes if it may join from outside", async () => {
    const named = sending(({ event }: { event: { id: string } }) => event.id);
    const samples = { events: [{ type: "go", id: "sensor-7" }] };
    expect((await reportOf({ machine: sending("sensor") })).unknownTargets).toEqual(["top.sensor"]);
    expect((await reportOf({ machine: named, children: [pump] }, samples)).unknownTargets).toEqual(["top.sensor-7"]);
  });

  it("fails if no child may join", async () => {
    expect((await errorOf({ machine: sending("sensor"), acceptJoining: false })).reason).toContain("top.sensor");
  });
});
