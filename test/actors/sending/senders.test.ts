/** `sendToActor` and `sendToNode` in machines that are not stored. */
import { describe, expect, it } from "vitest";
import { type AnyActorRef, assign, createMachine, enqueueActions } from "xstate";
import { actorKind, actors } from "../../../src/actors.js";
import { durableKindNames } from "../../../src/actors/kind/declared-kinds.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { outboxOf } from "../../../src/actors/live/outbox.js";
import { liveKind, sendToActor } from "../../../src/app.js";
import { createNode, machineAt, nodeOf, sendToNode } from "../../../src/index.js";
import { nodeOperations } from "../../../src/inspection/operating/node-operations.js";
import { testApp } from "../../../src/testing/index.js";
import { Fleet } from "../../app/singletons/singleton-fleet.js";
import { puppet } from "../../machine-nodes/stage.js";
import { range } from "../cluster/kit.js";
import { quiet } from "../live/kit.js";
import { CREATE, note, receivers, sender, tree } from "./kit.js";

type Tree = Awaited<ReturnType<typeof tree>>;

const bothActions = ({ live, durable }: Tree) => [
  sendToActor(durable, "x", note, CREATE),
  sendToActor(live, "x", note),
];
const toBoth = (made: Tree) => sender(...bothActions(made));

describe.each([
  ["a parent that keeps its messages", {}],
  ["a parent with a rule", { authorize: () => true }],
])("a child of %s", (_, rule) => {
  it("delivers what it sends in its last step, and so do its successors", async () => {
    const made = await tree();
    await made.add("site", { ...rule, children: [{ id: "c", machine: toBoth(made), restart: "permanent" }] });
    for (const n of range(3)) {
      await made.tell("shop.site.c", "finish", n);
      await made.world.run(10_000);
    }
    expect(made.heard).toMatchObject({ durable: [0, 1, 2], live: [0, 1, 2] });
  });

  it.each([1, 50])("delivers what it has sent just before a crash, with a latency of %i ms", async (ms) => {
    const made = await tree();
    const crash = (): never => {
      throw new Error("it was told to crash");
    };
    const states = {
      open: { on: { go: { target: "doomed", actions: bothActions(made) } } },
      doomed: { after: { 0: { actions: crash } } },
    };
    await made.add("site", {
      ...rule,
      children: [{ id: "c", machine: createMachine({ initial: "open", states } as never) }],
    });
    made.world.network.setFaults({ minDelayMs: ms, maxDelayMs: ms });
    await made.tell("shop.site.c", "go", 1);
    expect(made.heard).toMatchObject({ durable: [1], live: [1] });
  });

  it("restarts soon after a crash although its receivers are away", async () => {
    const made = await tree();
    const machine = sender(...bothActions(made), ({ system }: AnyActorRef) => nodeOf(system).fail("broken"));
    const site = await made.add("site", { ...rule, children: [{ id: "c", machine }] });
    made.world.network.hold("host");
    await made.tell("shop.site.c", "go", 1);
    await made.world.run(1_500);
    expect(site.whichChildren()).toMatchObject([{ state: "running", generation: 2 }]);
  });

  it("delivers its last events when the parent stops", async () => {
    const made = await tree();
    const site = await made.add("site", { ...rule, children: [{ id: "c", machine: toBoth(made) }] });
    const sent = machineAt(site, "shop.site.c").send({ type: "go", n: 1 });
    await made.cluster.settle(sent.then(() => site.stop()));
    expect(made.heard).toMatchObject({ durable: [1], live: [1] });
  });
});

it("keeps the messages of a finished child and of its successor in order while their host is away", async () => {
  const { add, tell, world, heard, durable } = await tree();
  const machine = sender(sendToActor(durable, "x", note, CREATE));
  await add("site", { children: [{ id: "c", machine, restart: "permanent" }] });
  const release = world.network.hold("host");
  await tell("shop.site.c", "finish", 1);
  await world.run(3_000);
  await tell("shop.site.c", "go", 2);
  release();
  await world.run(20_000);
  expect(heard.durable).toEqual([1, 2]);
});

it.each([
  ["durable", "live.messageLost"],
  ["live", "machine.dropped"],
] as const)("delays a stop only briefly for a %s receiver that is away", async (receiver, warning) => {
  const made = await tree();
  const machine = sender(sendToActor(made[receiver], "x", note));
  const site = await made.add("site", { machine, shutdownTimeoutMs: 60_000, commandTimeoutMs: 60_000 });
  made.world.network.hold("host");
  await made.tell("shop.site", "go", 1);
  const beganMs = site.clock.now();
  await made.cluster.settle(site.stop());
  expect(site.clock.now() - beganMs).toBeLessThan(5_000);
  expect(made.logged(warning)).toHaveLength(1);
});

it("does not send through a node that had the same path and transport before", async () => {
  const made = await tree();
  const { transport, clock, random } = made.world.network.host("site");
  for (const n of range(2)) {
    const site = createNode({ path: "shop.site", transport, clock, random, machine: toBoth(made), logger: quiet });
    await made.cluster.settle(site.start().then(() => site.until("SYNCHRONIZED")));
    await made.tell("shop.site", "go", n);
    await made.cluster.settle(site.stop());
  }
  expect(made.heard).toMatchObject({ durable: [0, 1], live: [0, 1] });
});

describe("the name of a kind", () => {
  it("means the durable kind if a live kind has it too", async () => {
    const { add, tell, heard, into, host, cluster } = await tree();
    await cluster.settle(
      liveActors(host)
        .of(liveKind("bill", into(heard.live)))
        .start("x"),
    );
    await cluster.settle(actors(host).of("bill").create("x"));
    await add("site", { machine: sender(sendToActor("bill", "x", note)) });
    await tell("shop.site", "go", 1);
    expect(heard).toMatchObject({ durable: [1], live: [] });
  });

  it("means a durable kind that only another process declares", async () => {
    const { add, tell, heard, into, cluster } = await tree();
    liveKind("twin", into(heard.live));
    const other = await add("other");
    await cluster.settle(actors(other).host([actorKind("twin", into(heard.durable))], { state: cluster.state }));
    await cluster.settle(actors(other).of("twin").create("x"));
    durableKindNames.delete("twin");
    await add("site", { machine: sender(sendToActor("twin", "x", note)) });
    await tell("shop.site", "go", 1);
    expect(heard).toMatchObject({ durable: [1], live: [] });
  });

  it("is not overtaken by a later event that gives the live kind itself", async () => {
    const { add, world, heard, live } = await tree();
    const on = { name: { actions: sendToActor("socket", "x", note) }, kind: { actions: sendToActor(live, "x", note) } };
    const site = await add("site", { machine: createMachine({ on } as never) });
    for (const [n, type] of ["name", "kind", "name"].entries()) void machineAt(site, site.path).send({ type, n });
    await world.run(1_000);
    expect(heard.live).toEqual([0, 1, 2]);
  });

  it("keeps its place among the events of one step", async () => {
    const { add, tell, heard, live } = await tree();
    const actions = [live, "socket", live, "socket"].map((kind, n) => sendToActor(kind, "x", { type: "note", n }));
    await add("site", { machine: sender(...actions) });
    await tell("shop.site", "go");
    expect(heard.live).toEqual([0, 1, 2, 3]);
  });

  it("still means the live kind if the root was away at the first event", async () => {
    const { add, world, heard, logged } = await tree();
    const site = await add("site", { machine: sender(sendToActor("socket", "x", note)) });
    world.network.partition(["site"], ["shop"]);
    void machineAt(site, site.path).send({ type: "go", n: 1 });
    await world.run(12_000);
    world.network.heal();
    await world.until(() => site.state === "SYNCHRONIZED", { withinMs: 5_000 });
    void machineAt(site, site.path).send({ type: "go", n: 2 });
    await world.run(60_000);
    expect([heard.live.at(-1), logged("live.messagesWaiting")]).toEqual([2, []]);
  });
});

describe("a live receiver", () => {
  it("does not take its step inside its sender's", async () => {
    const { host, cluster, world, heard, live } = await tree();
    const after = enqueueActions(({ enqueue }) => enqueue(() => void heard.live.push("the sender's action")));
    const kind = liveKind("caller", sender(sendToActor(live, "x", note), after));
    const caller = await cluster.settle(liveActors(host).of(kind).start("a"));
    const sent = caller.send({ type: "go", n: 1 });
    heard.live.push("the sender's step has ended");
    await cluster.settle(sent);
    await world.run(100);
    expect(heard.live).toEqual(["the sender's action", "the sender's step has ended", 1]);
  });

  it.each([
    ["cannot be sent", () => new WeakMap()],
    ["is too large", () => "x".repeat(2_000_000)],
  ])("whose view %s gets its events without a warning", async (_, held) => {
    const { host, cluster, add, tell, heard, logged } = await tree();
    const actions = [assign({ held }), (): void => void heard.live.push(1)];
    const machine = createMachine({ on: { note: { actions } } } as never);
    const kind = liveKind("holder", machine, { publicContext: (context) => context });
    await cluster.settle(liveActors(host).of(kind).start("x"));
    await add("site", { machine: sender(sendToActor(kind, "x", note)) });
    await tell("shop.site", "go");
    expect([heard.live, logged("machine.dropped")]).toEqual([[1], []]);
  });

  it("that crashes on an event has received it, so nothing counts as dropped", async () => {
    const { host, cluster, add, tell, logged } = await tree();
    const machine = createMachine({ on: { note: { actions: () => void JSON.parse("") } } });
    const kind = liveKind("fragile", machine);
    const actor = await cluster.settle(liveActors(host).of(kind).start("x"));
    await add("site", { machine: sender(sendToActor(kind, "x", note)) });
    await tell("shop.site", "go");
    expect(await cluster.settle(actor.ended)).toBe("failed");
    expect(logged("machine.dropped")).toEqual([]);
  });

  it("that does not run misses the event, which is logged and does not crash the sender", async () => {
    const { add, tell, live, logged, world } = await tree();
    await add("site", { machine: sender(sendToActor(live, "offline", note)) });
    await tell("shop.site", "go");
    await world.run(15_000);
    await tell("shop.site", "go");
    expect([logged("machine.dropped").length, logged("machine.crashed")]).toEqual([1, []]);
  });

  it("that does not run is an incident of the sending node", async () => {
    const { add, tell, live, world, cluster } = await tree();
    const children = [{ id: "bell", machine: sender(sendToActor(live, "offline", note)) }];
    const site = await add("site", { children });
    outboxOf(site);
    await tell("shop.site.bell", "go");
    await world.run(15_000);
    const incidents = await cluster.settle(site.call("shop", nodeOperations.incidents, {}));
    expect(incidents.filter(({ kind }) => kind === "drop")).toMatchObject([{ path: "shop.site.bell" }]);
  });

  it("cannot be created by a message", () => {
    expect(() => sendToActor(receivers().live, "x", { type: "note" }, CREATE)).toThrow("options.create");
  });
});

it("gives the early events of a node's machine and of its actors to no successor of the first listed child", async () => {
  const { add, cluster, world } = await tree();
  const heard: string[] = [];
  let own: AnyActorRef | undefined;
  const list = (args: string) => own?.send({ type: "step", context: { list: [{ id: "a", args }] } });
  const child = createMachine({
    context: ({ input }) => ({ name: String(input) }),
    on: { note: { actions: ({ context, event }) => void heard.push(`${event["n"]} to ${context["name"]}`) } },
  });
  const site = await add("site", {
    machine: createMachine({
      ...puppet({ list: null }).config,
      entry: ({ self }: { self: AnyActorRef }) => (own = self),
    } as never),
    machineOptions: { children: ({ context }: { context: { list: unknown } }) => context.list },
    supervision: { template: { machine: child } },
  });
  const actor = await cluster.settle(
    liveActors(site)
      .of(liveKind("caller", sender(sendToNode("a", note))))
      .start("x"),
  );
  own?.send({ type: "step", to: "a", events: [{ type: "note", n: "machine" }] });
  await cluster.settle(actor.send({ type: "go", n: "actor" }));
  await world.run(100);
  list("first");
  site.clock.defer(() => list("second"));
  await world.run(3_000);
  expect(heard.toSorted()).toEqual(["actor to first", "machine to first"]);
});

it("delivers a burst of 12,000 events from a replica's actors to one node", async () => {
  const { heard, machine } = receivers();
  const burst = enqueueActions(({ enqueue }) => range(1_000).forEach(() => enqueue(sendToNode("site", note) as never)));
  const kind = liveKind("burst", sender(burst));
  await using app = await testApp({ name: "shop", children: [{ id: "site", machine }], logger: quiet });
  const started = await Promise.all(range(12).map((n) => app.live.of(kind).start(`a${n}`)));
  await Promise.all(started.map((actor, n) => actor.send({ type: "go", n })));
  await app.pass(1_000);
  expect(heard.node).toHaveLength(12_000);
});

it("reaches a singleton by its id or its alias from the actors of every replica", async () => {
  const { heard, machine } = receivers();
  const kind = liveKind("caller", sender(sendToNode("feed", note), sendToNode("shop.feed", note)));
  const fleet = new Fleet();
  const children = [{ id: "feed", singleton: true, machine }];
  const replicas = [await fleet.start(children), await fleet.start(children)];
  await fleet.world.run(1_000);
  for (const [n, replica] of replicas.entries()) {
    const actor = await fleet.settle(replica.live.of(kind).start(`a${n}`));
    await fleet.settle(actor.send({ type: "go", n }));
    await fleet.world.run(1_000);
  }
  expect(heard.node).toEqual([0, 0, 1, 1]);
});

it("logs an event for a singleton's alias from a node outside the replicas as dropped", async () => {
  const { heard, machine } = receivers();
  const fleet = new Fleet();
  await fleet.start([{ id: "feed", singleton: true, machine }]);
  const warnings: object[] = [];
  const logger = { ...quiet, warn: (fields: object) => void warnings.push(fields) };
  const outside = createMachine({ entry: sendToNode("shop.feed", { type: "note" }) });
  fleet.world.process("site", (here) => createNode({ path: "shop.site", ...here, machine: outside, logger }));
  await fleet.world.run(15_000);
  expect([heard.node, warnings]).toMatchObject([[], [{ event: "machine.dropped" }]]);
});

it("delays a stop only once for a message that cannot be delivered", async () => {
  const { add, tell, cluster, world, durable } = await tree();
  const site = await add("site", { machine: sender(sendToActor(durable, "x", note, CREATE)) });
  world.network.hold("host");
  await tell("shop.site", "go", 1);
  let hasStopped = false;
  const stopped = site.stop().then(() => (hasStopped = true));
  await world.run(3_000);
  expect(hasStopped).toBe(true);
  await cluster.settle(stopped);
});
