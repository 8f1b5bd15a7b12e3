/** What hosts do with sleeping and finished actors after a deploy, without any call to those actors. */
import { describe, expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { type ActorKind, type ActorKindOptions, actorKind, actors } from "../../../src/actors.js";
import type { ActorFilter } from "../../../src/actors/state/state.js";
import { Cluster, range } from "./kit.js";

const MINUTE_MS = 60_000;

function order(version: string, open: object = {}, options: ActorKindOptions = {}): ActorKind {
  const states = { open: { on: { hold: "held", close: "closed" }, ...open }, held: {}, expired: {} };
  const config = { id: "order", version, initial: "open", states: { ...states, closed: { type: "final" } } };
  return actorKind("order", createMachine(config as never), options) as ActorKind;
}

const addTimer: ActorKindOptions["migrate"] = (snapshot) =>
  snapshot.value === "open" ? { ...snapshot, timers: [{ state: "order.open", after: "500", dueAtMs: 1 }] } : snapshot;
const EXPIRING = { after: { 500: "expired" } };

async function shop(size: number, first = order("1")) {
  const cluster = new Cluster();
  await cluster.host("0", [first]);
  const orders = actors(cluster.client()).of("order");
  await cluster.settle(Promise.all(range(size).map((n) => orders.create(`o-${n}`))));
  const store = await cluster.state.open("order");
  const incidents: string[] = [];
  const start = (kind: ActorKind) =>
    cluster.host(`${cluster.hosts.size}`, [kind], {
      state: cluster.state,
      observer: { incident: (text) => void incidents.push(text) },
    });
  const stop = (place: number) => cluster.settle(cluster.world.node(`shop.${place}`).stop());
  return {
    incidents,
    start,
    stop,
    deploy: (kind: ActorKind) => stop(cluster.hosts.size - 1).then(() => start(kind)),
    send: (n: number, type: string) => cluster.settle(orders.send(`o-${n}`, { type })),
    countAfter: async (ms: number, filter: ActorFilter = {}) => {
      await cluster.world.run(ms);
      return (await store.count(filter)).total;
    },
  };
}

describe("sleeping actors", () => {
  it.for<[string, ActorKind, ActorFilter]>([
    ["a timer", order("2", EXPIRING, { migrate: addTimer }), { states: ["expired"] }],
    ["an always", order("2", { always: { guard: () => true, target: "expired" } }), { states: ["expired"] }],
    ["an always without a new version", order("1", { always: "expired" }), { states: ["expired"] }],
  ])("get %s, and the others are not written", async ([, next, filter]) => {
    const { send, deploy, countAfter } = await shop(10);
    await send(3, "hold");
    await deploy(next);
    expect(await countAfter(5_000, filter)).toBe(9);
    expect(await countAfter(0, { states: ["held"], version: "1" })).toBe(1);
  });

  it("are migrated only after the older host has left, at a bounded rate", async () => {
    const { start, stop, countAfter } = await shop(600);
    await start(order("2", EXPIRING, { migrate: addTimer }));
    expect(await countAfter(20_000, { version: "2" })).toBe(0);
    await stop(0);
    expect(await countAfter(2_000, { version: "2" })).toBeLessThanOrEqual(400);
    expect(await countAfter(10_000, { version: "2" })).toBe(600);
  });

  it.for<[string, object]>([
    ["the snapshot does not fit", EXPIRING],
    [
      "an always transition is due",
      { always: { target: "expired", actions: assign(() => JSON.parse("{") as object) } },
    ],
  ])("stay untouched from the first failure on: %s", async ([reason, open]) => {
    const { deploy, countAfter, incidents } = await shop(50);
    await deploy(order("2", open));
    expect(await countAfter(MINUTE_MS, { version: "1", status: "active" })).toBe(50);
    expect(incidents).toEqual([expect.stringContaining(`has stopped at o-0: ${reason}`)]);
  });
});

describe("finished actors", () => {
  const keeping = (minutes: number): ActorKind => order("1", {}, { retention: { doneMs: minutes * MINUTE_MS } });

  it.for<[string, ActorKind]>([
    ["set", order("1")],
    ["lowered", keeping(100)],
  ])("are deleted by the time of their end when doneMs is %s", async ([, first]) => {
    const { send, deploy, countAfter } = await shop(3, first);
    await send(0, "close");
    await countAfter(3 * MINUTE_MS);
    await send(1, "close");
    await deploy(keeping(2));
    expect([await countAfter(5_000), await countAfter(100_000), await countAfter(20_000)]).toEqual([2, 2, 1]);
  });

  it("are kept when doneMs is raised", async () => {
    const { send, deploy, countAfter } = await shop(1, keeping(1));
    await send(0, "close");
    await deploy(keeping(3));
    expect([await countAfter(170_000), await countAfter(20_000)]).toEqual([1, 0]);
  });
});
