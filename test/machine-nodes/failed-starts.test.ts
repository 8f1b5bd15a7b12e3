/** What a machine is told of a child that cannot start, and what the log says of events that are lost. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, createMachine, sendParent } from "xstate";
import {
  createNode,
  DependencyDownError,
  machineAt,
  type Node,
  nodeChildren,
  sendToNode,
  type StartContext,
} from "../../src/index.js";
import { type Here, type MachineSituation, testNode } from "../../src/testing/index.js";
import { listener, stage } from "./stage.js";

function following(options: object) {
  const all = stage();
  const events: AnyEventObject[] = [];
  const hear = ({ event }: { event: AnyEventObject }): void => void events.push(event);
  const machine = createMachine({ invoke: { src: nodeChildren }, on: { "*": { actions: hear } } });
  const hq = all.add("hq", { machine, ...options });
  const heard = (): string[] => events.map(({ id, status = "failed" }) => `${id} ${status}`);
  return { ...all, hq, events, heard };
}

const listing = (template: object) => ({
  machineOptions: { children: () => [{ id: "a" }] },
  supervision: { template },
});
const fail = (): never => {
  throw Object.assign(new RangeError("no such page"), { code: "NO_PAGE" });
};

describe("node.childFailed", () => {
  it("has the error of a start that is not repeated", async () => {
    const { world, events } = following(listing({ start: fail, restart: "temporary" }));
    await world.run(60_000);
    const error = { name: "RangeError", message: "no such page", code: "NO_PAGE" };
    expect(events).toEqual([{ type: "node.childFailed", id: "a", error }]);
  });

  it.each([[["node.*"]], [["node.child", "*"]], [["node.childFailed"]], [["*"]]])(
    "reaches a machine that handles %j",
    async (descriptors) => {
      let count = 0;
      const on = Object.fromEntries(descriptors.map((each) => [each, { actions: () => void count++ }]));
      const machine = createMachine({ invoke: { src: createMachine({ invoke: { src: nodeChildren }, on }) } });
      const { world } = following({ machine, ...listing({ start: fail, restart: "temporary" }) });
      await world.run(5_000);
      expect(count).toBe(1);
    },
  );

  it("comes each time that a child rests whose machine crashes in its first step", async () => {
    const { world, events, heard } = following(listing({ machine: createMachine({ entry: fail }) }));
    await world.run(20_000);
    expect(events).toMatchObject([{ error: { message: expect.stringContaining("no such page"), code: "NO_PAGE" } }]);
    await world.run(30_000);
    expect(heard()).toEqual(["a failed", "a failed"]);
  });

  it.each([
    [
      "start",
      (need: () => void) => ({
        start: ({ path, transport, clock }: StartContext) => (need(), createNode({ path, transport, clock })),
      }),
    ],
    ["machine", (need: () => void) => ({ machine: createMachine({ entry: need }) })],
  ])("tells of a child whose %s waits for a dependency, and is followed by up", async (_, templateWith) => {
    let isDown = true;
    const need = (): void => {
      if (isDown) throw new DependencyDownError("the database is away");
    };
    const { world, heard } = following(listing(templateWith(need)));
    await world.until(() => heard().includes("a failed"), { withinMs: 60_000 });
    isDown = false;
    await world.run(60_000);
    expect(heard().slice(-2)).toEqual(["a failed", "a up"]);
  });

  it("tells of a child whose starts hang", async () => {
    const { world, events } = following(listing({ start: () => new Promise(() => {}), startTimeoutMs: 20_000 }));
    await world.run(100_000);
    expect(events).toMatchObject([{ type: "node.childFailed", error: { message: "not ready within 20000 ms" } }]);
  });

  it("does not come for a few failed starts, or for a child that was up", async () => {
    let failures = 2;
    const entry = (): void => void (failures-- > 0 && fail());
    const flaky = following(listing({ machine: createMachine({ entry }) }));
    const brief = following(
      listing({ machine: createMachine({ after: { 500: { actions: fail } } }), restart: "temporary" }),
    );
    await flaky.world.run(60_000);
    await brief.world.run(60_000);
    expect([flaky.heard(), brief.heard()]).toEqual([["a up"], ["a up", "a down"]]);
  });

  it("follows the down of a child that cannot start again", async () => {
    let starts = 0;
    const machine = createMachine({ entry: () => void (starts++ > 0 && fail()), after: { 500: { actions: fail } } });
    const { world, heard } = following(listing({ machine }));
    await world.run(20_000);
    expect(heard()).toEqual(["a up", "a down", "a failed"]);
  });

  it.each([false, true])("follows the done that a late invocation has not heard yet (ends it: %s)", async (reenter) => {
    let starts = 0;
    const job = createMachine({
      entry: () => void (starts++ > 0 && fail()),
      initial: "working",
      states: { working: { after: { 500: "over" } }, over: { type: "final" } },
      output: 42,
    });
    const events: AnyEventObject[] = [];
    const hear = ({ event }: { event: AnyEventObject }): void => void events.push(event);
    const listening = { invoke: { src: nodeChildren }, on: { "*": { actions: hear, target: "listening", reenter } } };
    const machine = createMachine({ initial: "busy", states: { busy: { after: { 20_000: "listening" } }, listening } });
    const { world } = following({ machine, ...listing({ machine: job, restart: "permanent" }) });
    await world.run(21_000);
    expect(events).toMatchObject([{ status: "done", output: 42 }, { type: "node.childFailed" }]);
  });

  it.each(["temporary", "permanent"])(
    "tells of a declared %s child that failed before the machine started",
    async (restart) => {
      const children = [
        { id: "a", start: fail, restart },
        { id: "b", machine: createMachine({}) },
      ];
      const { world, heard } = following({ children, supervision: { cooldownMs: 600_000 } });
      await world.run(60_000);
      expect(heard().toSorted()).toEqual(["a failed", "b up"]);
    },
  );
});

describe("testNode", () => {
  const desk = createMachine({
    invoke: { src: nodeChildren },
    initial: "normal",
    states: {
      normal: { on: { "node.childFailed": "failover" } },
      failover: { on: { "node.child": { guard: ({ event }) => event["status"] === "up", target: "normal" } } },
    },
  });
  const child = createMachine({});

  it.each([
    ["a declared child", { children: [{ id: "a", machine: child }] }, false],
    ["a declared descendant", { children: [{ id: "a", machine: child }] }, true],
    ["a listed child", listing({ machine: child }), false],
    ["a listed descendant", listing({ machine: child }), true],
  ])("lets %s fail to start", async (_, options: object, subtree) => {
    const report = await testNode((here) => createNode({ path: "hq", machine: desk, ...options, ...here }), {
      subtree,
    });
    expect([report.unreached, report.untaken]).toEqual([[], []]);
  });

  it("finds a batch that waits for a temporary job that cannot start, and replays that", async () => {
    const batch = createMachine({
      invoke: { src: nodeChildren },
      initial: "idle",
      states: { idle: { on: { go: "busy" } }, busy: { on: { "node.childFailed": {} } } },
    });
    const children = ({ value }: { value: unknown }) => (value === "busy" ? [{ id: "job" }] : []);
    const supervision = { template: { machine: child, restart: "temporary" } } as const;
    const create = (here: Here) =>
      createNode({ path: "hq", machine: batch, machineOptions: { children }, supervision, ...here });
    const check = (node: Node, { view, children: running, before }: MachineSituation): void => {
      if (before?.value === "idle" && view.value === "busy" && node.state === "SYNCHRONIZED")
        expect(running).toEqual(["job"]);
    };
    const options = { events: [{ type: "go" }], check };
    const error = (await testNode(create, options).catch((thrown: unknown) => thrown)) as Error;
    expect(error.message).toContain("send go, and new children cannot start");
    await expect(testNode(create, { ...options, replay: error.message })).rejects.toThrow(/cannot start/);
  });
});

describe("events that are lost at the sender's end", () => {
  async function till(end: (parts: ReturnType<typeof stage>, send: (type: string) => void, node: Node) => unknown) {
    const all = stage();
    const levels: string[] = [];
    const note = (level: string) => (fields: { event?: string }) =>
      void (fields.event === "machine.dropped" && levels.push(level));
    const logger = { debug() {}, info: note("info"), warn: note("warn"), error() {} };
    const on = {
      sell: { actions: sendParent({ type: "sale" }) },
      tell: { actions: sendToNode("shop.absent", { type: "sale" }) },
      crash: { actions: fail },
    };
    const start = all.world.starter((here, { path }) =>
      createNode({ path, ...here, logger, machine: createMachine({ on }) }),
    );
    all.add("shop", {
      machine: listener().machine,
      children: [{ id: "till", start }, { id: "absent" }],
      initTimeoutMs: 1_000,
    });
    await all.world.run(3_000);
    const node = all.world.node("shop.till");
    await end(
      all,
      (type) =>
        void machineAt(node, node.path)
          .send({ type })
          .catch(() => {}),
      node,
    );
    await all.world.run(20_000);
    return levels;
  }

  it("draw a warning at a crash", async () => {
    const levels = await till(async ({ world }, send) => {
      send("tell");
      await world.run(100);
      send("crash");
    });
    expect(levels).toEqual(["warn"]);
  });

  it("draw a warning at a stop while the parent cannot be reached", async () => {
    const levels = await till(async ({ world }, send, node) => {
      world.network.partition(["shop"], ["shop.till"]);
      send("sell");
      await world.run(6_000);
      void node.stop();
    });
    expect(levels).toEqual(["warn"]);
  });

  it("draw none at an orderly stop, because an event that waits in another process outlives its sender", async () => {
    const levels = await till(async ({ world }, send, node) => {
      send("tell");
      await world.run(6_000);
      void node.stop();
    });
    expect(levels).toEqual([]);
  });
});
