/** A generated test fails for a misspelt event or an unknown target, without any assertion on its report. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine, raise, sendParent, sendTo } from "xstate";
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
  });

  describe("is not a type that another machine handles", () => {
    const toBoth = on("go", [sendToNode("one", { type: "item" }), sendToNode("list", { type: "item" })]);
    const list = { id: "list", machine: on("items") };

    it.each(MODES)("with %s", async (_, options) => {
      const report = await reportOf({ machine: toBoth, children: [{ id: "one", machine: on("item") }, list] }, options);
      expect(report.unknownEvents).toHaveLength(1);
    });

    it("if that machine is invoked", async () => {
      const invoke = [
        { id: "one", src: on("item") },
        { id: "list", src: list.machine },
      ];
      const actions = invoke.map(({ id }) => sendTo(id, { type: "item" }));
      const report = await reportOf({ machine: createMachine({ invoke, on: { go: { actions } } }) });
      expect(report.unknownEvents).toHaveLength(1);
    });

    it("unless that is the template or the kind of the sender", async () => {
      const sender = (action: unknown) =>
        createMachine({ after: { 10: { actions: action } }, on: { item: {} } } as never);
      const supervision = { template: { machine: sender(sendParent({ type: "item" })) } };
      const parent = createMachine({ on: { go: {}, items: {} } });
      const machineOptions = { children: () => [{ id: "job" }] };
      expect((await errorOf({ machine: parent, machineOptions, supervision }, SUBTREE)).reason).toContain(
        "top.job sent item",
      );
      const kind = actorKind("bell", sender(sendToActor(actorKind("list", list.machine), "l", { type: "item" })));
      const options = { ...SUBTREE, actors: [{ kind, id: "b" }] };
      expect((await errorOf({ machine: on("go") }, options)).reason).toContain("the kind bell sent item");
    });

    it("unless that is the sender, or handles it only by a wildcard", async () => {
      const forwarding = createMachine({ on: { go: { actions: sendToNode("list", { type: "item" }) }, item: {} } });
      expect((await errorOf({ machine: forwarding, children: [list] })).reason).toContain("did you mean items?");
      const withWildcard = [{ id: "one", machine: on("*") }, list];
      expect((await errorOf({ machine: toBoth, children: withWildcard })).reason).toContain("did you mean items?");
    });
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

describe("an event that a machine sends to itself and no state handles", () => {
  const event = { type: "item.add" };
  const machineWith = (actions: unknown, more: object = {}) =>
    createMachine({ on: { go: { actions }, "item.added": {} }, ...more } as never);

  it.each([
    ["raise", raise(event)],
    ["a delayed raise", raise(event, { delay: 500 })],
    ["sendTo", sendTo(({ self }) => self, event)],
  ])("fails with %s, although another machine handles it", async (_, action) => {
    const children = [{ id: "cart", machine: on(event.type) }];
    const { reason, report } = await errorOf({ machine: machineWith(action), children });
    const text = "top raised item.add, but has no transition for it; it handles item.added, go";
    expect(reason).toContain(`${text}\nCorrect the event's type`);
    expect(report?.unknownEvents).toEqual([text]);
  });

  it("passes if it may wake an always", async () => {
    const states = { waiting: { always: { guard: () => false, target: "ready" } }, ready: {} };
    const report = await reportOf({ machine: machineWith(raise(event), { initial: "waiting", states }) });
    expect(report.unknownEvents).toEqual([]);
  });
});

it("lists an event that an invoked machine sends and its parent ignores", async () => {
  const src = createMachine({ entry: sendParent({ type: "audit" }) });
  const report = await reportOf({ machine: createMachine({ invoke: { id: "tank", src }, on: { go: {} } }) });
  expect(report.unknownEvents).toEqual([expect.stringContaining("tank in top sent audit to top")]);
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

  describe.each([{}, SUBTREE])("passes if it starts beyond the search (%o)", (options) => {
    const count = assign(({ context }) => ({ count: context["count"] + 1 }));
    const counting = (actions: unknown[]) =>
      createMachine({ context: { count: 0 }, on: { go: { actions: [count, ...actions] } } } as never);

    it("as a listed child", async () => {
      const children = ({ context }: { context: { count: number } }) => [
        { id: context.count < 1e4 ? "early" : "late" },
      ];
      const machine = counting([sendToNode("late", { type: "start" })]);
      const node = { machine, machineOptions: { children }, supervision: { template: { machine: pump.machine } } };
      expect((await reportOf(node, options)).unknownTargets).toEqual(["top.late"]);
    });

    it.runIf("subtree" in options)("as an actor of a bare kind", async () => {
      const kind = actorKind("meter", on("count"));
      const machine = counting([sendToActor(kind, "m", { type: "count" })]);
      expect((await reportOf({ machine }, { ...options, actors: [kind] })).unknownTargets).toEqual(["meter/m"]);
    });
  });

  it.each([
    ["plnat.hall.valve", "A full path begins with plant."],
    ["plnat", "A full path begins with plant."],
    ["parent", "A bare id names a child. For the parent, use sendParent."],
    ["hall", "A bare id names a child. For the ancestor, write plant.hall."],
  ])("fails if a node without children writes %s", async (target, remedy) => {
    expect((await errorOf({ path: "plant.hall.pump", machine: sending(target) })).reason).toContain(remedy);
  });

  it.each([
    ["plant.pump", "plant1"],
    ["devices.hub", "device"],
    ["host", "post"],
    ["hall", "parent"],
  ])("passes if %s writes %s, which may join", async (path, target) => {
    expect((await reportOf({ path, machine: sending(target) })).unknownTargets).toEqual([`${path}.${target}`]);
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
