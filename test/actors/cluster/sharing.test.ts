import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { shardOf } from "../../../machines/actors/placement.js";
import { actorKind, actors, type ActorsOf, logActors, sendToActor } from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { memoryLog } from "../../../src/index.js";
import { sample } from "../../support/sample.js";
import { Cluster, type ClusterOptions, listKind, listMachine, range, SHARDS } from "./kit.js";

const IDS = range(24).map((n) => `x${n}`);

const STATES: readonly (readonly [string, ClusterOptions])[] = [
  ["a central state", {}],
  ["a log", { state: ({ clock }) => logActors(memoryLog({ clock }), { shards: SHARDS }) }],
];

async function started(names: readonly string[], options: ClusterOptions = {}) {
  const cluster = new Cluster(options);
  for (const name of names) await cluster.host(name);
  const client = cluster.client();
  const lists = actors(client).of(listKind);
  await cluster.settle(Promise.all(IDS.map((id) => lists.create(id))));
  await cluster.world.run(500);
  return { cluster, client, lists };
}

/** Sends each actor a number every `gapMs`, without waiting. The result ends that, and checks what the actors have seen. */
function load(cluster: Cluster, lists: ActorsOf<typeof listMachine>, gapMs = 100): () => Promise<number> {
  const { clock } = cluster.world;
  const stop = new AbortController();
  const durations: Promise<number>[] = [];
  const run = async (): Promise<number> => {
    let n = 0;
    for (; !stop.signal.aborted; n++) {
      const sentAtMs = clock.now();
      const send = (id: string) => lists.send(id, { type: "add", n }, { timeoutMs: 100_000 });
      durations.push(Promise.all(IDS.map(send)).then(() => clock.now() - sentAtMs));
      await sleep(clock, gapMs, stop.signal);
    }
    return n;
  };
  const sent = run();
  return async () => {
    stop.abort();
    const slowestMs = Math.max(...(await cluster.settle(Promise.all(durations))));
    const views = await cluster.settle(Promise.all(IDS.map((id) => lists.get(id))));
    for (const view of views) expect(view?.context.seen).toEqual(range(await sent));
    return slowestMs;
  };
}

describe.each(STATES)("hosts on %s", (_, options) => {
  it("share the shards, and hand them over when one joins, drains or stops", async () => {
    const { cluster, lists } = await started(["a"], options);
    const finish = load(cluster, lists);
    const sharesAfter = async (change: Promise<unknown> | undefined): Promise<readonly number[]> => {
      await cluster.settle(Promise.resolve(change));
      await cluster.world.run(500);
      return cluster.shares("a", "b", "c", "d");
    };
    for (const name of ["b", "c", "d"]) await cluster.host(name);
    expect(await sharesAfter(undefined)).toEqual([2, 2, 2, 2]);
    expect((await sharesAfter(cluster.world.node("a").drain()))[0]).toBe(0);
    expect(await sharesAfter(cluster.world.node("b").stop())).toEqual([0, 0, 4, 4]);
    expect(await sharesAfter(cluster.hosts.get("c")?.stop())).toEqual([0, 0, 0, 8]);
    expect(await finish()).toBeLessThan(1_000);
  });

  it("take over the shards and timers of a host that is killed", async () => {
    const { cluster, lists } = await started(["a", "b"], options);
    await cluster.settle(Promise.all(IDS.map((id) => lists.send(id, { type: "close" }))));
    const closed = Promise.all(IDS.map((id) => lists.until(id, "closed")));
    await cluster.world.run(1_000);
    cluster.world.kill("a");
    await cluster.settle(closed, 61_000);
    expect(cluster.shares("b")).toEqual([SHARDS]);
  });

  it("list and count each actor once, also while shards move", async () => {
    const { cluster, client, lists } = await started(["a", "b", "c"], options);
    await cluster.settle(lists.send("x3", { type: "close" }));
    const stopping = cluster.world.node("a").stop();
    const [all, count] = await cluster.settle(Promise.all([lists.list(), lists.count(), stopping]));
    expect(all.map(({ id }) => id)).toEqual(IDS.toSorted());
    expect(count).toMatchObject({ total: 24, byStatus: { active: 24, done: 0 }, byState: { open: 23, closing: 1 } });
    expect(await cluster.settle(lists.list({ state: "closing" }))).toMatchObject([{ id: "x3", states: ["closing"] }]);
    expect(await cluster.settle(lists.list({ after: "x1", limit: 2 }))).toMatchObject([{ id: "x10" }, { id: "x11" }]);
    expect(await cluster.settle(actors(client).of("list").describe())).toMatchObject({
      events: ["add", "close", "fail"],
    });
  });
});

describe("a second host", () => {
  it("is rejected on another state", async () => {
    const cluster = new Cluster();
    const durable = (): ReturnType<typeof memoryActors> => {
      const state = memoryActors();
      return { ...state, open: async (...args) => ({ ...(await state.open(...args)), isVolatile: false }) };
    };
    await cluster.host("a", [listKind], { state: durable() });
    await expect(cluster.host("b", [listKind], { state: durable() })).rejects.toThrow(/on a different state/);
  });

  it("is rejected if the root hosts no services", async () => {
    const cluster = new Cluster({ isHosting: false });
    await cluster.host("a");
    await expect(cluster.host("b")).rejects.toThrow(/needs \.\.\.hosting\(log\) in the options of the root shop/);
  });

  it("at the same path takes over without waiting for a lease", async () => {
    const { cluster, lists } = await started(["a"]);
    cluster.world.kill("a");
    await cluster.host("a");
    const { context } = await cluster.settle(lists.send("x1", { type: "add", n: 1 }), 5_000);
    expect(context.seen).toEqual([1]);
  });
});

describe("an idle host on a database", () => {
  it("claims a shard again that another host has claimed and left unseen", async () => {
    const cluster = new Cluster();
    const store = await cluster.state.open("list");
    // As on PostgreSQL, the owner is not told that its claim has ended.
    const claim = async (shard: number) =>
      Object.assign(await store.claim(shard), { ended: new Promise<void>(() => {}) });
    const state = { ...cluster.state, open: async () => ({ ...store, isVolatile: false, claim }) };
    await cluster.host("a", [listKind], { state, leaseMs: 1_000 });
    await cluster.world.run(61_000);
    const unseen = await store.claim(0);
    await cluster.settle(unseen.ended, 2_000);
    await cluster.world.run(100);
    expect(cluster.shares("a")).toEqual([SHARDS]);
  });

  // The owner learned of it up to a lease later, and claimed its shards again when the placement had long been settled.
  it("claims a shard again at once when a claim that another host has given up arrives after its own", async () => {
    const cluster = new Cluster();
    const store = await cluster.state.open("list");
    const claimedBy: string[] = [];
    const hostWithDelay = (name: string, delayMs: number) => {
      const claim = async (shard: number) => {
        await sleep(cluster.world.clock, delayMs);
        claimedBy[shard] = name;
        return Object.assign(await store.claim(shard), { ended: new Promise<void>(() => {}) });
      };
      const state = { ...cluster.state, open: async () => ({ ...store, isVolatile: false, claim }) };
      return cluster.host(name, [listKind], { state, leaseMs: 10_000 });
    };
    await hostWithDelay("slow", 1_000);
    await hostWithDelay("fast", 1);
    await cluster.world.run(1_500);
    expect(claimedBy.filter((name) => name === "fast")).toHaveLength(SHARDS / 2);
    expect(cluster.shares("slow", "fast")).toEqual([SHARDS / 2, SHARDS / 2]);
    claimedBy.length = 0;
    await cluster.world.run(20_000);
    expect(claimedBy).toEqual([]);
  });
});

describe("a frozen host", () => {
  it("delays only its own shards, and loses them without harm", async () => {
    const { cluster, lists } = await started(["a", "b"]);
    const finish = load(cluster, lists, 1_000);
    const shardsOfB = cluster.hosts.get("b")?.status()[0]?.shards ?? [];
    const idsOfB = IDS.filter((id) => shardsOfB.includes(shardOf(id, SHARDS)));
    cluster.world.host("a").pause(20_000);
    await cluster.world.run(5_000);
    await cluster.settle(Promise.all(idsOfB.map((id) => lists.get(id))), 100);
    await cluster.world.run(8_000);
    expect(cluster.shares("b")).toEqual([SHARDS]);
    await cluster.world.run(20_000);
    expect(cluster.shares("a", "b")).toEqual([4, 4]);
    expect(await finish()).toBeLessThan(16_000);
  });
});

describe("the root", () => {
  it("receives no more messages for ten times the events", async () => {
    const { cluster, lists } = await started(["a", "b"]);
    const finish = load(cluster, lists, 20);
    await cluster.world.run(500);
    let hasReceivedMany = false;
    cluster.world.host("shop").atMessage(40, "received", () => (hasReceivedMany = true));
    await cluster.world.run(2_000);
    expect(hasReceivedMany).toBe(false);
    await finish();
  });

  it.each(["frozen", "restarting"])("delays no event and moves no shard while it is %s", async (fault) => {
    const { cluster, lists } = await started(["a", "b"]);
    const tokens = async (): Promise<unknown> =>
      (await cluster.settle(cluster.client("reader").request<{ hosts: object }>("ft.actor.list.hosts"))).hosts;
    const claims = async (): Promise<unknown> => JSON.stringify(await tokens()).match(/"claims":\[.*?\]\]/g);
    const before = await claims();
    const finish = load(cluster, lists, 500);
    await cluster.world.run(2_000);
    if (fault === "frozen") cluster.world.host("shop").pause(25_000);
    else cluster.world.kill("shop");
    await cluster.world.run(25_000);
    if (fault === "restarting") cluster.world.restart("shop");
    await cluster.world.run(15_000);
    expect(await finish()).toBeLessThan(1_000);
    expect(await claims()).toEqual(before);
  });
});

describe("a frozen parent of all hosts", () => {
  it("costs no host a shard, although the root has given them all up", async () => {
    const cluster = new Cluster();
    cluster.node("middle");
    const claimed: number[] = [];
    const open: typeof cluster.state.open = async (...args) => {
      const store = await cluster.state.open(...args);
      return { ...store, claim: (shard, options) => store.claim(shard, options).finally(() => claimed.push(shard)) };
    };
    for (const name of ["middle.a", "middle.b"])
      await cluster.host(name, [listKind], { state: { ...cluster.state, open } });
    await cluster.world.run(1_000);
    claimed.length = 0;
    cluster.world.host("middle").pause(15_000);
    await cluster.world.run(40_000);
    expect(cluster.shares("middle.a", "middle.b")).toEqual([4, 4]);
    expect(claimed).toEqual([]);
  });
});

describe("a rolling deploy", () => {
  const next = actorKind("list", createMachine({ ...listMachine.config, version: "2" } as never));

  it("to a newer machine version loses, doubles and fails no event", async () => {
    const names = ["a", "b", "c", "d"];
    const { cluster, lists } = await started(names);
    const finish = load(cluster, lists);
    for (const name of names) {
      await cluster.host(`new-${name}`, [next]);
      await cluster.world.run(300);
      await cluster.settle(cluster.world.node(name).stop());
    }
    expect(await finish()).toBeLessThan(1_000);
    expect((await cluster.settle(lists.count())).byVersion).toEqual({ 2: IDS.length });
    expect(cluster.shares(...names.map((name) => `new-${name}`))).toEqual([2, 2, 2, 2]);
  });

  it("gives a shard with newer actors to a newer host, and says so while there is none", async () => {
    const cluster = new Cluster();
    const first = await cluster.host("new", [next]);
    const lists = actors(cluster.client()).of(listKind);
    await cluster.settle(Promise.all(IDS.map((id) => lists.create(id))));
    await cluster.settle(first.stop());
    await cluster.host("old");
    await expect(cluster.settle(lists.get("x1"))).rejects.toMatchObject({ code: "ACTOR_TOO_NEW" });
    await cluster.host("newer", [next]);
    await cluster.world.run(100);
    await cluster.settle(Promise.all(IDS.map((id) => lists.send(id, { type: "add", n: 1 }))));
    expect(cluster.shares("old", "newer")).toEqual([0, SHARDS]);
  });
});

describe("under loss, pauses and cuts", () => {
  const relay = actorKind(
    "relay",
    createMachine({
      types: {} as { events: { type: "pass"; to: string; n: number } },
      on: {
        pass: {
          actions: sendToActor(
            listKind,
            ({ event }) => event.to,
            ({ event }) => ({ type: "add", n: event.n }),
          ),
        },
      },
    }),
  );

  it.each(sample([1, 2, 3], 1))(
    "events and messages between kinds arrive once and in order (seed %i)",
    async (seed) => {
      const network = { drop: 0.02, duplicate: 0.02 };
      const { cluster, client, lists } = await started(["a", "b"], { seed, network });
      for (const name of ["c", "d"]) await cluster.host(name, [relay]);
      const relays = actors(client).of(relay);
      const passing = IDS.slice(0, 6).map(async (id) => {
        await relays.create(id, undefined, { timeoutMs: 100_000 });
        for (const n of range(30)) {
          await relays.send(id, { type: "pass", to: id, n }, { timeoutMs: 100_000 });
          await sleep(cluster.world.clock, 1_000);
        }
        return (await lists.until(id, ({ context }) => context.seen.length >= 30)).context.seen;
      });
      const faults = ["pause", "disconnect", "isolate"] as const;
      const processes = ["shop", "a", "b", "c", "d"];
      await cluster.world.shake({ forMs: 30_000, intervalMs: 2_000, longestMs: 20_000, faults, processes });
      for (const seen of await cluster.settle(Promise.all(passing), 300_000)) expect(seen).toEqual(range(30));
      await cluster.world.run(40_000);
      expect(cluster.shares("a", "b", "c", "d")).toEqual([4, 4, 4, 4]);
    },
  );
});
