/** The ends of an event's way: stops, kills, pools, rules and bounds. The simulation of events covers their mixtures. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, createMachine, sendParent } from "xstate";
import { z } from "zod";
import { createNode, machineAt, type Node, nodeDocument, pool } from "../../src/index.js";
import { runtimeOf } from "../../src/node-api/runtime-of.js";
import { encodePayload } from "../../src/tree/protocol/payloads/payload.js";
import { listener, numbered, puppet, stage } from "./stage.js";

const NEAR = { minDelayMs: 2, maxDelayMs: 2 };

const tell = (from: Node, to: string, events: readonly AnyEventObject[]): void =>
  void machineAt(from, from.path)
    .send({ type: "step", to, events })
    .catch(() => {});

/** A node fails if all its children are missing. */
const family = (id: string) => ({ children: [{ id, critical: false }, { id: "steady" }], initTimeoutMs: 1_000 });

const numbersOf = (events: readonly AnyEventObject[]): unknown[] => events.map(({ n }) => n);

/** Sends a message in the child's session as a process would that keeps to no rule. */
function forge(child: Node, fields: Record<string, unknown>): void {
  const input = encodePayload([{ type: "n", n: 0 }], "events");
  const defaults = { path: "hub", from: child.path, count: 1, input, senders: new Uint8Array(), waitMs: 30_000 };
  const flags = { restarts: 0, minSyncVersion: 0, meta: null, isForPool: false, isReturned: false };
  runtimeOf(child).uplink?.send({ kind: "status.event", seq: 0, ...defaults, ...flags, ...fields } as never);
}

describe("no loss is silent", () => {
  it("at a relay that is killed with events which it has acknowledged", async () => {
    const { world, add, logged } = stage(NEAR);
    const children = [{ id: "a" }, { id: "b" }];
    add("hub", { children });
    const a = add("hub.a", { machine: puppet() });
    const { heard, machine } = listener();
    add("hub.b", { machine });
    await world.run(5_000);
    world.host("hub.b").disconnect();
    tell(a, "hub.b", numbered(3));
    await world.run(1_000);
    world.kill("hub");
    world.restart("hub");
    world.host("hub.b").reconnect();
    await world.run(70_000);
    expect(heard).toEqual([]);
    expect(logged("machine.dropped")).toMatchObject([{ path: "hub.a", isLowerBound: true }]);
  });

  it("at a stop while the target is absent", async () => {
    const { world, add } = stage(NEAR);
    const warnings: object[] = [];
    const logger = { debug() {}, info() {}, warn: (fields: object) => void warnings.push(fields), error() {} };
    const hub = add("hub", { machine: puppet(), logger, ...family("a") });
    add("hub.steady");
    await world.run(5_000);
    tell(hub, "a", numbered(3));
    await world.run(100);
    void hub.stop();
    await world.run(100);
    expect(warnings.at(-1)).toMatchObject({ event: "machine.dropped", count: 3, target: "hub.a" });
  });

  it.for([-40, -20, 0, 20, 40, 60, 80, 100])("for a first event, %i ms after its target has failed", async (ms) => {
    const { world, add, logged } = stage({ minDelayMs: 40, maxDelayMs: 40 });
    const hub = add("hub", { machine: puppet(), ...family("a") });
    add("hub.steady");
    const { heard, machine } = listener();
    const a = add("hub.a", { machine, onFailed: "end" });
    await world.run(8_000);
    const steps = [() => a.fail("broken"), () => tell(hub, "a", numbered(1))];
    for (const step of ms < 0 ? steps.toReversed() : steps) {
      step();
      await world.run(Math.abs(ms));
    }
    await world.run(100_000);
    expect(heard.length + logged("machine.dropped").length).toBe(1);
  });
});

it("stops a relay quickly while its children keep sending to each other", async () => {
  const { world, add } = stage({ minDelayMs: 20, maxDelayMs: 20 });
  const hub = add("hub", { children: [{ id: "a" }, { id: "b" }] });
  const [a, b] = [add("hub.a", { machine: puppet() }), add("hub.b", { machine: puppet() })];
  await world.run(5_000);
  let hasEnded = false;
  for (let n = 0; n < 100; n++) {
    if (n === 50) void hub.stop().then(() => (hasEnded = true));
    tell(a, "hub.b", numbered(1));
    tell(b, "hub.a", numbered(1));
    await world.run(10);
  }
  expect(hasEnded).toBe(true);
});

it("gives a target that was silent before the stop a second to come back", async () => {
  const { world, add } = stage(NEAR);
  const { heard, machine } = listener();
  add("hub", { machine });
  const a = add("hub.a", { machine: puppet() });
  await world.run(5_000);
  world.host("hub").pause();
  for (const event of numbered(20)) {
    tell(a, "hub", [event]);
    await world.run(100);
  }
  void a.stop();
  await world.run(700);
  world.host("hub").resume();
  await world.run(1_000);
  expect(heard).toEqual(numbered(20));
});

it("keeps a backlog from a process that was killed during the sender's outage", async () => {
  const { world, add } = stage(NEAR);
  const { heard, machine } = listener();
  add("hub", { machine });
  const a = add("hub.a", { machine: puppet() });
  await world.run(5_000);
  world.host("hub.a").disconnect();
  tell(a, "hub", numbered(2_000));
  world.kill("hub");
  await world.run(3_000);
  world.host("hub.a").reconnect();
  await world.run(1_000);
  world.restart("hub");
  await world.run(10_000);
  expect(numbersOf(heard)).toEqual(numbersOf(numbered(2_000).slice(256)));
});

it("repeats an event in a new session only after the document that came before it", async () => {
  const { world, add } = stage(NEAR);
  const types: string[] = [];
  const note = ({ event }: { event: AnyEventObject }): unknown => types.push(event.type);
  const hub = add("hub", { machine: puppet(), children: [{ id: "a" }] });
  add("hub.a", { machine: createMachine({ invoke: { src: nodeDocument }, on: { "*": { actions: note } } }) });
  await world.run(5_000);
  world.host("hub.a").disconnect();
  hub.synchronize({ price: 2 });
  tell(hub, "a", numbered(1));
  await world.run(16_000);
  world.host("hub.a").reconnect();
  await world.run(10_000);
  expect(types).toEqual(["node.document", "n"]);
});

describe("a pool", () => {
  it("gives another member what a stopping one has not taken", async () => {
    const { world, add, logged } = stage({ minDelayMs: 20, maxDelayMs: 20 });
    const shop = add("shop", { machine: puppet(), children: [pool("orders")] });
    const { heard, machine } = listener();
    const first = add("shop.orders.a", { machine });
    first.onStop("slow", () => new Promise<void>((resolve) => void world.clock.setTimeout(resolve, 500)));
    add("shop.orders.b", { machine });
    await world.run(5_000);
    for (const event of numbered(200)) {
      if (event["n"] === 100) void first.stop();
      tell(shop, "orders", [event]);
      await world.run(2);
    }
    await world.run(5_000);
    expect(heard.toSorted((one, other) => one["n"] - other["n"])).toEqual(numbered(200));
    expect(logged("machine.dropped")).toEqual([]);
  });

  it("lets one member of its thread finish an asynchronous check", async () => {
    const { world, logger } = stage(NEAR);
    let checkCount = 0;
    const isValid = (): Promise<boolean> =>
      new Promise((resolve) => void world.clock.setTimeout(() => resolve(++checkCount > 0), 2));
    const machineOptions = { events: z.looseObject({ type: z.string() }).refine(isValid) };
    const { heard, machine } = listener();
    const shop = world.process("shop", (here) => {
      for (const id of ["a", "b"])
        void createNode({ path: `shop.orders.${id}`, ...here, logger, machine, machineOptions }).start();
      return createNode({ path: "shop", ...here, logger, machine: puppet(), children: [pool("orders")] });
    });
    await world.run(5_000);
    tell(shop, "orders", numbered(1));
    await world.run(1_000);
    expect(heard).toEqual(numbered(1));
    // The schema first tries to answer at once.
    expect(checkCount).toBeLessThanOrEqual(2);
  });

  it("passes its owner what an autonomous member has sent to its parent before their first session", async () => {
    const { world, add } = stage(NEAR);
    add("shop.orders.a", { autonomous: true, machine: createMachine({ entry: sendParent({ type: "n", n: 0 }) }) });
    await world.run(3_000);
    const { heard, machine } = listener();
    add("shop", { machine, children: [pool("orders")] });
    await world.run(10_000);
    expect(heard).toEqual(numbered(1));
  });
});

describe("a child that keeps to no rule", () => {
  async function hubWithChild(options = {}) {
    const all = stage(NEAR);
    const { heard, machine } = listener();
    const children = [{ id: "a" }, { id: "vault" }, { id: "absent", critical: false }];
    const hub = all.add("hub", { machine, children, ...options });
    const child = all.add("hub.a");
    all.add("hub.vault", { machine });
    await all.world.run(40_000);
    return { ...all, hub, child, heard };
  }

  it.for([
    ["small posts", 20_000, encodePayload([{ type: "n" }], "events")],
    ["large posts", 100, encodePayload([{ type: "n", text: "x".repeat(500_000) }], "events")],
  ] as const)("loses its session if it ignores a pause with %s", async ([, count, input]) => {
    const { world, hub, child } = await hubWithChild();
    const states: string[] = [];
    hub.on("child.changed", ({ id, state }) => void (id === "a" && states.push(state)));
    for (let number = 1; number <= count; number++) forge(child, { number, path: "hub.absent", input });
    await world.run(2_000);
    expect(states[0]).toBe("dead");
  });

  it("loses its session if it pauses targets without end", async () => {
    const { world, hub, child } = await hubWithChild();
    const states: string[] = [];
    hub.on("child.changed", ({ id, state }) => void (id === "a" && states.push(state)));
    const pause = { kind: "status.waiting", seq: 0, count: 1, hindrance: 0, reason: "x".repeat(200) } as const;
    for (let n = 0; n < 30_000; n++) runtimeOf(child).uplink?.send({ ...pause, path: `hub.a.t${n}` });
    await world.run(2_000);
    expect(states[0]).toBe("dead");
  });

  it.for([
    ["names a sender outside its subtree", { from: "hub.vault" }],
    ["gives back what was not meant for it", { path: "hub.vault", isReturned: true }],
    ["sends another count than it lists", { count: 2 }],
    ["sends bytes that are no list", { input: Uint8Array.of(0xc1) }],
  ] as const)("reaches no machine if it %s", async ([, fields]) => {
    const { world, child, heard } = await hubWithChild();
    forge(child, { number: 1, ...fields });
    forge(child, { number: 2, input: encodePayload([{ type: "honest" }], "events") });
    await world.run(1_000);
    expect(heard).toEqual([{ type: "honest" }]);
  });

  it("writes no notice into the log of a node that authorize keeps from it", async () => {
    const { world, child, logged } = await hubWithChild({ authorize: () => false });
    forge(child, { number: 1, path: "hub.vault", meta: { "ft-dropped": "" } });
    await world.run(1_000);
    expect(logged("machine.dropped").map(({ path }) => path)).toEqual(["hub"]);
  });
});

it("does not call a confined child's notice a rejection", async () => {
  const { world, add, logged } = stage(NEAR);
  const hub = add("hub", { machine: puppet(), children: [{ id: "a" }], confine: () => ({}) });
  add("hub.a");
  await world.run(5_000);
  tell(hub, "a.nobody", numbered(1));
  await world.run(1_000);
  expect(logged("machine.dropped")).toMatchObject([{ path: "hub", target: "hub.a.nobody" }]);
  expect(logged("child.rejected")).toEqual([]);
});

it("bounds what waits in a process for all absent targets, and still delivers to a present one", async () => {
  const { world, add, logged } = stage(NEAR);
  const absent = ["s1", "s2", "s3", "s4", "s5"];
  const children = [...absent, "here"].map((id) => ({ id, critical: false }));
  const hub = add("hub", { machine: puppet(), children, initTimeoutMs: 1_000 });
  const { heard, machine } = listener();
  add("hub.here", { machine });
  await world.run(5_000);
  const large = [{ type: "n", bytes: new Uint8Array(1_000_000) }];
  for (let n = 0; n < 50 * absent.length; n++) {
    tell(hub, absent[n % absent.length] as string, large);
    await world.run(10);
  }
  tell(hub, "here", large);
  await world.run(1_000);
  expect(heard).toHaveLength(1);
  await world.run(20_000);
  void hub.stop();
  await world.run(100);
  // Each lane is below its own bound of 64 MiB.
  expect(logged("machine.dropped")[0]).toMatchObject({ count: 1 });
  expect(logged("machine.dropped").reduce((sum, { count }) => sum + (count as number), 0)).toBe(250);
});
