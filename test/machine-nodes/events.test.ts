/** Events between the machines of different nodes, and the parent's document as an event. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, cancel, createActor, createMachine, enqueueActions, sendParent, setup } from "xstate";
import { z } from "zod";
import { machineAt, type Node, nodeDocument, pool, sendToNode } from "../../src/index.js";
import { MACHINE_SEND } from "../../src/tree/protocol/machine-events.js";
import { machineContract } from "../../src/machine-nodes/views/operations.js";
import { listener, numbered, puppet, stage } from "./stage.js";

/** `hq` runs a puppet, and its child `site` in another process listens. */
async function pair(options: { site?: object; network?: object } = {}) {
  const all = stage(options.network);
  const { heard, machine } = listener();
  const hq = all.add("hq", { machine: puppet() });
  const site = all.add("hq.site", { machine, ...options.site });
  await all.world.run(5_000);
  const send = async (to: unknown, events: readonly unknown[], forMs = 2_000): Promise<void> => {
    void machineAt(hq, "hq").send({ type: "step", to, events });
    await all.world.run(forMs);
  };
  return { ...all, hq, site, heard, send };
}

it("the protocol names the operation of the machine's contract", () => {
  expect(machineContract.send.command).toBe(MACHINE_SEND);
});

describe("sendToNode", () => {
  it("delivers once and in order over a lossy network, by a relative or a full path", async () => {
    const { heard, send } = await pair({ network: { drop: 0.1, duplicate: 0.1, reorder: true, maxDelayMs: 30 } });
    await send("site", numbered(700), 0);
    await send("hq.site", numbered(700, 700), 20_000);
    expect(heard).toEqual(numbered(1_400));
  });

  it("splits large events over several calls", async () => {
    const { world, add } = stage();
    const { heard, machine } = listener();
    const large = Array.from({ length: 30 }, (_, n) => ({ type: "n", n, text: "x".repeat(100_000) }));
    const entry = large.map((event) => sendToNode("site", event));
    add("hq", { machine: createMachine({ entry } as never), children: [{ id: "site" }] });
    add("hq.site", { machine });
    await world.run(10_000);
    expect(heard).toEqual(large);
  });

  it("sends a copy", async () => {
    const { world, add } = stage();
    const { heard, machine } = listener();
    const event = { type: "n", list: [1] };
    const after = { 0: { actions: () => void event.list.push(2) } };
    add("hq", { machine: createMachine({ entry: sendToNode("a", event), after }), children: [{ id: "a", machine }] });
    await world.run(1_000);
    expect(heard).toEqual([{ type: "n", list: [1] }]);
  });

  it("takes a delay, which cancel ends", async () => {
    const { world, add } = stage();
    const { heard, machine } = listener();
    const entry = ["kept", "cancelled"].map((id) => sendToNode("a", { type: id }, { id, delay: 5_000 }));
    const after = { 2_000: { actions: cancel("cancelled") } };
    add("hq", { machine: createMachine({ entry, after } as never), children: [{ id: "a", machine }] });
    await world.run(4_000);
    expect(heard).toEqual([]);
    await world.run(4_000);
    expect(heard).toEqual([{ type: "kept" }]);
  });

  it("drops nothing if an event crashes its target", async () => {
    const { heard, send, logged } = await pair();
    await send("site", [...numbered(3), { type: "poison" }, ...numbered(3, 3)], 10_000);
    expect(heard).toEqual(numbered(6));
    expect(logged("machine.crashed")).toMatchObject([{ path: "hq.site", type: "poison" }]);
    expect(logged("machine.dropped")).toEqual([]);
  });

  it("loses only the events that the target's schema rejects", async () => {
    const events = z.object({ type: z.literal("n"), n: z.number() });
    const { heard, send, logged } = await pair({ site: { machineOptions: { events } } });
    await send("site", [...numbered(2), { type: "n", n: "two" }, ...numbered(2, 2)]);
    expect(heard).toEqual(numbered(4));
    expect(logged("machine.dropped")).toHaveLength(1);
  });

  it.each([["nowhere"], ["BRK.B/"], [undefined]])("drops an event for the target %s at once", async (to) => {
    const { hq, send, logged } = await pair();
    await send(to, numbered(1), 100);
    expect(logged("machine.dropped")).toMatchObject([{ type: "n", count: 1 }]);
    expect(hq.state).toBe("SYNCHRONIZED");
  });

  it("logs drops once a minute, with their number", async () => {
    const { send, logged } = await pair();
    for (let second = 0; second < 90; second++) await send("nowhere", numbered(1), 1_000);
    expect(logged("machine.dropped").map(({ count }) => count)).toEqual([1, expect.closeTo(60, -1)]);
  });

  it("waits for a target that restarts, for commandTimeoutMs", async () => {
    const { world, heard, send } = await pair();
    world.kill("hq.site");
    await world.run(15_000);
    await send("site", numbered(1), 20_000);
    await send("site", numbered(1, 1), 15_000);
    world.restart("hq.site");
    await world.run(5_000);
    expect(heard).toEqual(numbered(1, 1));
  });

  it("lets no event wait longer because a later one follows it", async () => {
    const { world, add } = stage();
    const { heard, machine } = listener();
    add("hq", { machine });
    const site = add("hq.site", { machine: puppet() });
    const send = async (n: number, forMs: number): Promise<void> => {
      void machineAt(site, "hq.site").send({ type: "step", to: "hq", events: numbered(1, n) });
      await world.run(forMs);
    };
    await world.run(5_000);
    world.kill("hq");
    await world.run(15_000);
    await send(0, 1_000);
    await send(1, 24_000);
    await send(2, 15_000);
    world.restart("hq");
    await world.run(10_000);
    expect(heard).toEqual(numbered(1, 2));
  });

  it("delivers a steady stream over a distant link again after a long outage, and is quiet then", async () => {
    const { world, add, logged } = stage({ minDelayMs: 150, maxDelayMs: 150 });
    const { heard, machine } = listener();
    const tick = { 20: { target: "on", reenter: true, actions: sendParent({ type: "n" }) } };
    add("hq", { machine });
    add("hq.site", {
      machine: createMachine({ initial: "on", states: { on: { after: tick } } }),
      commandTimeoutMs: 2_000,
    });
    await world.run(5_000);
    world.network.partition(["hq"], ["hq.site"]);
    await world.run(5_000);
    world.network.heal();
    await world.run(70_000);
    const [heardBefore, loggedBefore] = [heard.length, logged("machine.dropped").length];
    await world.run(60_000);
    expect(heard.length - heardBefore).toBeGreaterThan(2_950);
    expect(logged("machine.dropped")).toHaveLength(loggedBefore);
  });

  it("keeps as many events for an absent target as for a busy one", async () => {
    const { world, heard, send, logged } = await pair();
    world.kill("hq.site");
    await world.run(15_000);
    await send("site", numbered(10_005), 1_000);
    world.restart("hq.site");
    await world.run(10_000);
    expect(heard).toHaveLength(10_005);
    expect(logged("machine.dropped")).toHaveLength(0);
  });

  it("delays a stop by about a second if the target is silent", async () => {
    const { world, hq, send } = await pair();
    world.network.partition(["hq"], ["hq.site"]);
    await send("site", numbered(1), 100);
    let isOver = false;
    void hq.stop().then(() => (isOver = true));
    expect(await world.until(() => isOver, { withinMs: 1_500 })).toBe(true);
  });

  it("names the remedy outside a node", () => {
    const errors: unknown[] = [];
    const actor = createActor(createMachine({ on: { go: { actions: sendToNode("a", { type: "n" }) } } }));
    actor.subscribe({ error: (error) => errors.push(error) });
    const go = (): void => actor.start().send({ type: "go" });
    expect(() => (go(), errors.map(rethrow))).toThrow(/sendToNode needs a node's machine/);
  });
});

function rethrow(error: unknown): never {
  throw error;
}

describe("sendParent", () => {
  const hello = { type: "hello" };

  it.each<[string, object]>([
    ["an entry action", createMachine({ entry: sendParent(hello) })],
    ["a named action", setup({ actions: { greet: sendParent(hello) } }).createMachine({ entry: "greet" })],
    ["enqueueActions", createMachine({ entry: enqueueActions(({ enqueue }) => enqueue.sendParent(hello)) })],
    ["a timer", createMachine({ after: { 100: { actions: sendParent(hello) } } })],
    ["a final state", createMachine({ initial: "a", states: { a: { type: "final", entry: sendParent(hello) } } })],
  ])("reaches another process from %s", async (_, sender) => {
    const { world, add } = stage();
    const { heard, machine } = listener();
    add("hq", { machine });
    await world.run(1_000);
    add("hq.site", { machine: sender as never });
    await world.run(5_000);
    expect(heard).toEqual([hello]);
  });

  it("reaches the owner of a member's pool, and no other member", async () => {
    const { world, add } = stage();
    const { heard, machine } = listener();
    const ofMembers: AnyEventObject[] = [];
    const member = createMachine({
      after: { 2_000: { actions: numbered(3).map((event) => sendParent(event)) } },
      on: { n: { actions: ({ event }: { event: AnyEventObject }) => void ofMembers.push(event) } },
    } as never);
    add("hq", { machine, children: [pool("crew")] });
    add("hq.crew.a", { machine: member });
    add("hq.crew.b", { machine: createMachine({}) });
    await world.run(10_000);
    expect(heard).toEqual(numbered(3));
    expect(ofMembers).toEqual([]);
  });

  it.each([
    [["hq"], [hello]],
    [[], []],
  ])("of a confined child that may call %j delivers %j", async (calls, expected) => {
    const { world, add } = stage();
    const { heard, machine } = listener();
    add("hq", { machine, confine: () => ({ calls }) });
    add("hq.site", { machine: createMachine({ after: { 1_000: { actions: sendParent(hello) } } }) });
    await world.run(5_000);
    expect(heard).toEqual(expected);
  });

  it("warns if the parent runs no machine", async () => {
    const { world, add, logged } = stage();
    add("hq");
    const site = add("hq.site", { machine: createMachine({ entry: sendParent(hello) }) });
    await world.run(5_000);
    expect(logged("machine.dropped")).toMatchObject([{ target: "hq", type: "hello" }]);
    expect(site.state).toBe("SYNCHRONIZED");
  });

  it("crashes the machine of a root", async () => {
    const { world, add, logged } = stage();
    add("hq", { machine: createMachine({ after: { 100: { actions: sendParent(hello) } } }) });
    await world.run(200);
    expect(logged("machine.crashed")).toHaveLength(1);
  });
});

it("nodeDocument sends the document that is there, and then each changed one", async () => {
  const { world, add } = stage();
  const documents: unknown[] = [];
  const on = {
    "node.document": { actions: ({ event }: { event: AnyEventObject }) => documents.push(event["document"]) },
  };
  const states = { early: { after: { 2_000: "late" } }, late: { invoke: { src: nodeDocument } } };
  const hq: Node = add("hq");
  add("hq.site", { machine: createMachine({ initial: "early", states, on } as never) });
  for (const document of [{ a: 0 }, { a: 1 }, { a: 1 }, { a: 2 }]) {
    hq.synchronize(document);
    await world.run(1_500);
  }
  expect(documents).toEqual([{ a: 1 }, { a: 2 }]);
});
