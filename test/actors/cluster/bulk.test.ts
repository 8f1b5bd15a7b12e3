/** `resumeMany`, `deleteMany` and `migrateAll`, from a client to hosts in other simulated processes. */
import { describe, expect, it } from "vitest";
import { assign, createMachine, fromPromise } from "xstate";
import { shardOf } from "../../../machines/actors/placement.js";
import { type ActorKind, type ActorKindOptions, actorKind, actors, type ActorsOf } from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import type { ActorState } from "../../../src/actors/state/state.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { Cluster, type ClusterOptions, range, SHARDS } from "./kit.js";

const NONE = { count: 0, skipped: 0, failed: 0, failures: [] };

function paymentKind(charge: () => Promise<void> = async () => {}, version = "1", options: ActorKindOptions = {}) {
  const machine = createMachine({
    id: "payment",
    version,
    context: ({ input }) => ({ region: input }),
    initial: "open",
    on: { move: { actions: assign({ region: "east" }) } },
    states: {
      open: { on: { charge: "charging", close: "closed" }, ...(version === "3" && { after: { 500: "expired" } }) },
      charging: { invoke: { id: "charge", src: fromPromise(charge), onDone: "paid" } },
      paid: {},
      expired: {},
      closed: { type: "final" },
    },
  });
  const index: ActorKindOptions["index"] = ({ context }) => ({ region: context["region"] });
  return actorKind("payment", machine, { retry: { maxAttempts: 1 }, index, ...options }) as ActorKind;
}

const idOf = (number: number): string => `p-${String(number).padStart(4, "0")}`;

/** Even numbers are in the north, and odd ones in the south. */
async function shop(size: number, kind = paymentKind(), options: ClusterOptions = {}) {
  const cluster = new Cluster(options);
  await cluster.host("a", [kind]);
  const client = cluster.client();
  const payments: ActorsOf = actors(client).of("payment");
  await cluster.settle(Promise.all(range(size).map((n) => payments.create(idOf(n), n % 2 === 0 ? "north" : "south"))));
  const ids = async (filter = {}) => (await cluster.settle(payments.list(filter))).map(({ id }) => id);
  const deploy = async (next: ActorKind): Promise<void> => {
    await cluster.settle(cluster.world.node("shop.a").stop());
    await cluster.host("b", [next]);
  };
  return { cluster, client, payments, ids, deploy };
}

describe("deleteMany", () => {
  it("reaches the matches on all pages, at the default rate, and reports progress", async () => {
    const { cluster, client, payments } = await shop(1_010);
    await cluster.settle(payments.send(idOf(7), { type: "close" }));
    const progress: string[] = [];
    const startedMs = client.clock.now();
    const onProgress = ({ count, total }: { count: number; total: number }) => void progress.push(`${count}/${total}`);
    const result = await cluster.settle(payments.deleteMany({ state: "open" }, { onProgress }));
    expect(result).toEqual({ ...NONE, count: 1_009 });
    expect(client.clock.now() - startedMs).toBeGreaterThan(950);
    expect([progress[0], progress.at(-1), progress.length]).toEqual(["1/1009", "1009/1009", 1_009]);
    expect(await cluster.settle(payments.list())).toMatchObject([{ id: idOf(7) }]);
  });

  it("spares an actor that has changed since it was listed", async () => {
    const { cluster, payments, ids } = await shop(6);
    const onProgress = ({ count, skipped }: { count: number; skipped: number }): void => {
      if (count + skipped === 1) void payments.send(idOf(4), { type: "move" });
    };
    const deleting = payments.deleteMany({ index: { region: "north" } }, { perSecondMax: 1, onProgress });
    expect(await cluster.settle(deleting)).toEqual({ ...NONE, count: 2, skipped: 1 });
    expect(await ids()).toEqual([1, 3, 4, 5].map(idOf));
  });

  it("is continued after an interruption by calling it again", async () => {
    const { cluster, payments, ids } = await shop(10);
    const stop = new AbortController();
    const onProgress = ({ count }: { count: number }) => void (count === 4 && stop.abort(new Error("enough")));
    const first = payments.deleteMany({ state: "open", signal: stop.signal }, { concurrency: 1, onProgress });
    await expect(cluster.settle(first)).rejects.toThrow("enough");
    expect(await cluster.settle(payments.deleteMany({ state: "open" }))).toEqual({ ...NONE, count: 6 });
    expect(await ids()).toEqual([]);
  });

  it("counts each actor once although answers are lost", async () => {
    const { cluster, payments, ids } = await shop(40, paymentKind(), { network: { drop: 0.1 } });
    const deleting = payments.deleteMany({ index: { region: "north" } }, { timeoutMs: 100_000 });
    expect(await cluster.settle(deleting)).toEqual({ ...NONE, count: 20 });
    expect(await ids()).toHaveLength(20);
  });

  it("deletes by time and version without migrating first, which would change both", async () => {
    const { cluster, client, payments, ids, deploy } = await shop(4);
    await cluster.world.run(5_000);
    const cutMs = client.clock.wallNow();
    await cluster.settle(payments.send(idOf(3), { type: "move" }));
    await deploy(paymentKind(undefined, "2"));
    expect(await ids({ updatedSinceMs: cutMs })).toEqual([idOf(3)]);
    expect(await cluster.settle(payments.deleteMany({ updatedBeforeMs: cutMs, version: "1" }))).toEqual({
      ...NONE,
      count: 3,
    });
    expect(await ids()).toEqual([idOf(3)]);
  });

  it("reports the actors of a shard that does not answer, and waits for them only a few times", async () => {
    let isStuck = false;
    const state = (): ActorState => {
      const inner = memoryActors({ shards: SHARDS });
      const open: ActorState["open"] = async (...args) => {
        const kind = await inner.open(...args);
        const claim: typeof kind.claim = async (shard) => {
          const store = await kind.claim(shard);
          const commit = store.commit.bind(store);
          store.commit = (changes) => (isStuck && shard === 0 ? new Promise(() => {}) : commit(changes));
          return store;
        };
        return { ...kind, claim };
      };
      return Object.assign(Object.create(inner) as ActorState, { open });
    };
    const { cluster, client, payments } = await shop(200, paymentKind(), { state });
    const stuck = range(200).filter((n) => shardOf(idOf(n), SHARDS) === 0).length;
    isStuck = true;
    const startedMs = client.clock.now();
    const result = await cluster.settle(payments.deleteMany({ state: "open" }, { concurrency: 2, timeoutMs: 1_000 }));
    expect(result).toMatchObject({ count: 200 - stuck, failed: stuck });
    expect(new Set(result.failures.map(({ code }) => code))).toEqual(new Set(["ACTOR_UNAVAILABLE"]));
    // Two at a time would take half a second for each.
    expect(client.clock.now() - startedMs).toBeLessThan(250 * stuck);
  });

  it("needs the permission to delete", async () => {
    const root = { authorize: ({ name }: { name: string }) => name !== "ft.actor.payment.delete" };
    const { cluster, payments, ids } = await shop(3, paymentKind(), { root });
    await expect(cluster.settle(payments.deleteMany({ state: "open" }))).rejects.toMatchObject({ code: "FORBIDDEN" });
    expect(await ids()).toHaveLength(3);
  });

  it("stops in time for a dashboard, and asks to be repeated", async () => {
    const { cluster, client, ids } = await shop(12);
    const observer = new Observer(client, { timeoutMs: 5_000 });
    const params = { kind: "payment", state: "open", perSecondMax: 1 };
    const done = await cluster.settle(observer.act("actor.deleteMany", params, { who: "ada" }));
    expect(done.effect).toBe("at least 4 payment actors deleted (state open); the time ran out: repeat the action");
    expect(await ids()).toHaveLength(8);
  });
});

it("rejects a bulk call without a filter or with a wrong option, and changes nothing", async () => {
  const { cluster, payments, ids } = await shop(2);
  const empty = [
    undefined,
    {},
    { status: undefined, index: undefined },
    { index: {}, tags: [], state: {}, timeoutMs: 9 },
  ];
  const calls: (readonly [unknown, unknown, string])[] = [
    ...empty.map((filter) => [filter, undefined, "filter"] as const),
    [null, undefined, "filter"],
    [{ index: { region: undefined } }, undefined, "index.region"],
    [{ state: "open", limit: 1 }, undefined, "filter.limit"],
    [{ updatedBeforeMs: Number.NaN }, undefined, "updatedBeforeMs"],
    [{ state: "open" }, { perSecondMax: 0 }, "perSecondMax"],
    [{ state: "open" }, { status: "done" }, "status"],
  ];
  for (const method of ["deleteMany", "resumeMany"] as const) {
    for (const [filter, options, option] of calls) {
      const call = payments[method](filter as never, options as never);
      await expect(cluster.settle(call)).rejects.toMatchObject({ code: "INVALID_OPTION", option });
    }
  }
  await expect(payments.resumeMany({ status: "active" })).rejects.toMatchObject({ option: "status" });
  expect(await ids()).toHaveLength(2);
});

it("resumeMany resumes each paused match once, also if it is paused again", async () => {
  let [isDown, charges] = [true, 0];
  const charge = async (): Promise<void> => {
    charges++;
    if (isDown) throw new Error("the bank is down");
  };
  const { cluster, payments, ids } = await shop(8, paymentKind(charge));
  await cluster.settle(Promise.all(range(6).map((n) => payments.send(idOf(n), { type: "charge" }))));
  await cluster.world.run(1_000);
  const north = { index: { region: "north" } };
  expect(await cluster.settle(payments.resumeMany(north))).toEqual({ ...NONE, count: 3 });
  await cluster.world.run(1_000);
  isDown = false;
  expect(await cluster.settle(payments.resumeMany(north))).toEqual({ ...NONE, count: 3 });
  await cluster.world.run(1_000);
  expect([await ids({ state: "paid" }), await ids({ status: "paused" })]).toEqual([
    [0, 2, 4].map(idOf),
    [1, 3, 5].map(idOf),
  ]);
  expect(charges).toBe(12);
});

describe("migrateAll", () => {
  const migrate: ActorKindOptions["migrate"] = (snapshot) => {
    if (snapshot.context["region"] === "east") throw new Error("no such region");
    return { ...snapshot, timers: [{ state: "payment.open", after: "500", dueAtMs: 1 }] };
  };

  it("goes on where the hosts have stopped, and reports the actors that fail", async () => {
    const { cluster, client, payments, ids, deploy } = await shop(6);
    await cluster.settle(
      Promise.all([payments.send(idOf(0), { type: "move" }), payments.send(idOf(1), { type: "close" })]),
    );
    const next = paymentKind(undefined, "3", { migrate });
    await expect(cluster.settle(actors(client).of(next).migrateAll())).rejects.toThrow(
      "runs version 3; deploy it first",
    );
    await deploy(next);
    await cluster.world.run(5_000);
    expect(await ids({ state: "expired" })).toEqual([]);
    const failures = [
      { id: idOf(0), code: "ACTOR_PAUSED", reason: expect.stringContaining("no such region") as string },
    ];
    expect(await cluster.settle(payments.migrateAll())).toEqual({ count: 4, skipped: 0, failed: 1, failures });
    expect(await ids({ state: "expired" })).toEqual([2, 3, 4, 5].map(idOf));
    expect(await cluster.settle(payments.migrateAll())).toEqual({ ...NONE, failed: 1, failures });
    expect(await cluster.settle(payments.resumeMany({ status: "paused" }))).toMatchObject({ count: 0, failed: 1 });
  });

  it("stores an added timer that is not due, so that it fires after the actor has slept", async () => {
    const { cluster, client, payments, ids, deploy } = await shop(2);
    const timers = [{ state: "payment.open", after: "500", dueAtMs: client.clock.wallNow() + 60_000 }];
    await deploy(paymentKind(undefined, "3", { idleMs: 1_000, migrate: (snapshot) => ({ ...snapshot, timers }) }));
    expect((await cluster.settle(payments.migrateAll())).count).toBe(2);
    expect(await ids({ state: "expired" })).toEqual([]);
    await cluster.world.run(61_000);
    expect(await ids({ state: "expired" })).toHaveLength(2);
  });

  it("reports the actors whose host still runs the older version", async () => {
    const { cluster, payments, ids } = await shop(24);
    await cluster.host("b", [paymentKind(undefined, "2")]);
    await cluster.world.run(10_000);
    const { count, failed, failures } = await cluster.settle(payments.migrateAll());
    expect([count, failed]).toEqual([(await ids({ version: "2" })).length, (await ids({ version: "1" })).length]);
    expect(failures[0]?.reason).toContain("its host shop.a does not run version 2 yet");
  });
});
