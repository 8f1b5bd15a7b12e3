/** An event that only the new machine declares, while the old one still runs. */
import { describe, expect, it } from "vitest";
import { type AnyStateMachine, assign, createMachine, fromPromise } from "xstate";
import { z } from "zod";
import { actorKind, type ActorKindOptions, actors, type ActorState, sendToActor } from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { recorder } from "../../app/shop.js";
import { Fleet } from "../../app/singletons/singleton-fleet.js";
import { MemoryInbox } from "../memory-inbox.js";
import { Cluster, type ClusterOptions, range, SHARDS } from "./kit.js";

const IDS = range(16).map((place) => `o${place}`);
const ORDER = ["note", "refund", "note"];

/** A kind whose actors list the events that they have handled. */
function orderKind(types: readonly string[], config: object = {}, options: ActorKindOptions = {}) {
  const actions = assign(({ context, event }) => ({ seen: [...context["seen"], event.type] }));
  const on = Object.fromEntries(types.map((type) => [type, { actions }]));
  const machine: AnyStateMachine = createMachine({ context: { seen: [] }, on, ...config } as never);
  return actorKind("order", machine, options);
}

async function shop(oldKind = orderKind(["note"]), options: ClusterOptions = {}) {
  const cluster = new Cluster(options);
  const inbox = new MemoryInbox(SHARDS);
  const log = recorder();
  const withPosts = (name: string): ActorState => ({
    ...cluster.state,
    open: async (...args) => {
      const store = await cluster.state.open(...args);
      const claim: typeof store.claim = async (shard) => {
        const claimed = await store.claim(shard);
        const { clock } = cluster.world.host(name);
        const posts = inbox.of({ shard, clock, ended: claimed.ended, request: async (work) => work() });
        const original = claimed.commit.bind(claimed);
        const commit: typeof original = async (changes) => {
          const outcome = await original(changes);
          if (outcome.status === "committed") inbox.committed(shard, changes);
          return outcome;
        };
        return Object.assign(claimed, { posts, commit });
      };
      return { ...store, claim };
    },
  });
  const host = async (name: string, ...kinds: readonly ReturnType<typeof orderKind>[]) => {
    const node = cluster.node(name, { logger: log.logger });
    await cluster.settle(node.until("SYNCHRONIZED"));
    cluster.hosts.set(name, await cluster.settle(actors(node).host(kinds, { state: withPosts(name) })));
    return node;
  };
  const old = await host("old", oldKind);
  const orders = actors(cluster.root).of("order");
  await cluster.settle(Promise.all(IDS.map((id) => orders.create(id))));
  const seen = async (afterMs = 15_000): Promise<unknown> => {
    await cluster.world.run(afterMs);
    return await cluster.settle(Promise.all(IDS.map(async (id) => (await orders.get(id))?.context["seen"])));
  };
  const sendAll = (types = ORDER, through = orders) =>
    cluster.settle(Promise.all(IDS.flatMap((id) => types.map((type) => through.send(id, { type })))));
  const post = (id: string, type: string): void =>
    inbox.post("order", id, { type }, Math.floor(cluster.root.clock.wallNow()));
  return { cluster, old, host, orders, seen, sendAll, post, log };
}

describe("a new event is applied once and in order by the new machine", () => {
  const schema = z.object({ type: z.literal("note") });
  const endless = { invoke: { src: fromPromise(() => new Promise(() => {})) } };

  it.for([
    ["with a higher version", orderKind(["note"], { version: "1" }), orderKind(["note", "refund"], { version: "2" })],
    ["without a version", orderKind(["note"]), orderKind(["note", "refund"])],
    ["if another event is gone", orderKind(["note", "gone"]), orderKind(["note", "refund"])],
    ["if the old schema rejects it", orderKind(["note"], {}, { events: schema }), orderKind(["note", "refund"])],
    ["if the old machine has a wildcard", orderKind([], { on: { "*": {} } }), orderKind(["note", "refund"])],
    ["behind long promises", orderKind(["note"], endless), orderKind(["note", "refund"], endless)],
  ] as const)("%s", async ([, oldKind, newKind]) => {
    const { cluster, host, seen, sendAll, log } = await shop(oldKind);
    await host("new", newKind);
    await cluster.world.run(100);
    await sendAll(["refund", "note", "refund"]);
    expect(await seen()).toEqual(IDS.map(() => ["refund", "note", "refund"]));
    expect(log.warnings).toEqual([]);
  });

  it("if its host sends it as soon as it is admitted", async () => {
    const { host, seen, sendAll } = await shop(undefined, { network: { minDelayMs: 20, maxDelayMs: 20 } });
    const node = await host("new", orderKind(["note", "refund"]));
    await sendAll(["refund"], actors(node).of("order"));
    expect(await seen()).toEqual(IDS.map(() => ["refund"]));
  });

  it("if it is posted", async () => {
    const { host, seen, post, log } = await shop();
    await host("new", orderKind(["note", "refund"]));
    for (const id of IDS) for (const type of ORDER) post(id, type);
    expect(await seen()).toEqual(IDS.map(() => ORDER));
    expect(log.warnings).toEqual([]);
  });

  it("if a durable actor sends it", async () => {
    const { cluster, host, seen, log } = await shop();
    const entry = IDS.flatMap((id) => ORDER.map((type) => sendToActor("order", id, { type })));
    const desk = actorKind("desk", createMachine({ entry }) as AnyStateMachine);
    await host("new", orderKind(["note", "refund"]), desk);
    await cluster.settle(actors(cluster.root).of("desk").create("d"));
    expect(await seen()).toEqual(IDS.map(() => ORDER));
    expect(log.warnings).toEqual([]);
  });

  it("if a child of a replica sends it before the replica hosts anything", async () => {
    const fleet = new Fleet();
    const state = memoryActors({ shards: SHARDS });
    const old = await fleet.start([], { actors: [orderKind(["note"])], state });
    await fleet.settle(old.actors.of("order").create("o"));
    const machine = createMachine({ entry: ORDER.map((type) => sendToActor("order", "o", { type })) });
    const opened = new Promise<void>((resolve) => fleet.world.clock.setTimeout(resolve, 2_000));
    const slow: ActorState = { ...state, open: (...args) => opened.then(() => state.open(...args)) };
    await fleet.start([{ id: "desk", machine }], { actors: [orderKind(["note", "refund"])], state: slow });
    await fleet.world.run(5_000);
    expect((await fleet.settle(old.actors.of("order").get("o")))?.context["seen"]).toEqual(ORDER);
  });
});

describe("the old host", () => {
  it("keeps its share until a new event comes, and gets shards again when the new host is gone", async () => {
    const { cluster, host, seen, sendAll } = await shop();
    const node = await host("new", orderKind(["note", "refund"]));
    await sendAll(["note", "unknown to both"]);
    await seen();
    expect(cluster.shares("old", "new")).toEqual([4, 4]);
    await sendAll(["refund"]);
    expect(cluster.shares("old", "new")).toEqual([0, 8]);
    await cluster.settle(node.stop());
    await sendAll(["refund", "note"]);
    expect(await seen()).toEqual(IDS.map(() => ["note", "refund", "note"]));
  });

  it("gets no event that a higher version has removed", async () => {
    const { cluster, host, seen, sendAll } = await shop(orderKind(["note", "gone"], { version: "1" }));
    await host("new", orderKind(["note"], { version: "2" }));
    await seen();
    await sendAll(["gone"]);
    expect(cluster.shares("old", "new")).toEqual([4, 4]);
  });
});

describe("an event that no host declares", () => {
  it("does not use up its key", async () => {
    const { cluster, old, host, orders } = await shop();
    const refund = () => cluster.settle(orders.send("o0", { type: "refund" }, { idempotencyKey: "refund" }));
    expect(await refund()).toMatchObject({ isHandled: false });
    await cluster.settle(old.stop());
    await host("new", orderKind(["note", "refund"]));
    expect(await refund()).toMatchObject({ isHandled: true, isDuplicate: false });
  });

  it("uses up its key if an always transition acts on it", async () => {
    const guard = ({ event }: { readonly event: { readonly type: string } }): boolean => event.type === "refund";
    const states = { paid: { always: { guard, target: "refunded" } }, refunded: {} };
    const { cluster, orders } = await shop(orderKind([], { initial: "paid", states }));
    const refund = () => cluster.settle(orders.send("o0", { type: "refund" }, { idempotencyKey: "refund" }));
    expect([await refund(), await refund()]).toMatchObject([{ value: "refunded" }, { isDuplicate: true }]);
  });

  it("becomes a dead letter if it was posted, unlike one that only another state handles", async () => {
    const states = { paid: {}, shipped: { on: { deliver: "paid" } } };
    const { cluster, orders, post, seen } = await shop(orderKind(["note"], { initial: "paid", states }));
    for (const type of ["deliver", "refund"]) post("o0", type);
    await seen();
    expect(await cluster.settle(orders.deadLetters())).toMatchObject([{ event: { type: "refund" } }]);
  });
});
