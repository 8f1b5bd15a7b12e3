/** Filters find every stored actor after a deploy has changed states, tags or `index`, and also during it. */
import { describe, expect, it, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { type ActorKind, type ActorKindOptions, actorKind, actors, logActors } from "../../../src/actors.js";
import { definitionsOf } from "../../../src/actors/filters/definitions.js";
import type { ActorFilter, ActorState, ShardStore } from "../../../src/actors/state/state.js";
import { memoryLog } from "../../../src/index.js";
import { Cluster, type ClusterOptions, range, SHARDS } from "./kit.js";

interface Context {
  readonly customer: string;
  readonly cents: number;
}

interface Release extends Omit<ActorKindOptions, "index"> {
  readonly version?: string;
  readonly tags?: readonly string[];
  readonly end?: string;
  readonly index?: (view: { readonly context: Context }) => Record<string, string | number | boolean>;
}

function order({ version = "1", tags = [], end = "closed", ...options }: Release = {}): ActorKind {
  const states = { open: { tags, on: { close: end, touch: {} } }, [end]: { type: "final", tags } };
  const context = ({ input }: { input: Context }): Context => ({ customer: input.customer, cents: input.cents });
  return actorKind("order", createMachine({ version, context, initial: "open", states } as never), options as never);
}

const byCustomer: Release["index"] = ({ context }) => ({ customer: context.customer });
const byField = (field: keyof Context): Release => ({ index: ({ context }) => ({ key: context[field] }) });
const above = (cents: number): Release => ({ index: ({ context }) => ({ isLarge: context.cents > cents }) });
const ADA = { index: { customer: "ada" } };

/** As release 0.13.0, its claims neither see nor store the marks. */
function withoutMarks(state: ActorState): ActorState {
  const isOld = ([name]: readonly [string, number]): boolean => !name.startsWith("filter:");
  const hide = (claim: ShardStore): ShardStore => {
    const commit = claim.commit.bind(claim);
    return Object.assign(claim, {
      counters: new Map([...claim.counters].filter(isOld)),
      commit: (changes: Parameters<ShardStore["commit"]>[0]) =>
        commit({ ...changes, counters: new Map([...(changes.counters ?? [])].filter(isOld)) }),
    });
  };
  const open: ActorState["open"] = async (...args) => {
    const store = await state.open(...args);
    return { ...store, claim: async (...given) => hide(await store.claim(...given)) };
  };
  return { ...state, open };
}

/** Every second order is Ada's, and every third has finished. Order `n` is worth `n` cents. */
async function shop(size: number, first: ActorKind, { isOnLog = false, hasMarks = true } = {}) {
  let log: ReturnType<typeof memoryLog> | undefined;
  const onLog: NonNullable<ClusterOptions["state"]> = ({ clock }) =>
    logActors((log ??= memoryLog({ clock })), { shards: SHARDS });
  const cluster = new Cluster(isOnLog ? { state: onLog } : {});
  const start = async (kind: ActorKind, keepsMarks = true) => {
    const own = isOnLog ? onLog(cluster.world) : cluster.state;
    const node = await cluster.host(`${cluster.hosts.size}`, [kind], { state: keepsMarks ? own : withoutMarks(own) });
    return actors(node).of("order");
  };
  const stop = (place: number) => cluster.settle(cluster.world.node(`shop.${place}`).stop());
  const orders = await start(first, hasMarks);
  const create = async (n: number): Promise<void> => {
    await orders.create(`o-${n}`, { customer: n % 2 === 0 ? "ada" : "bob", cents: n });
    if (n % 3 === 0) await orders.send(`o-${n}`, { type: "close" });
  };
  await cluster.settle(Promise.all(range(size).map(create)));
  await cluster.world.run(5_000);
  const store = await cluster.settle(cluster.state.open("order", { clock: cluster.world.clock }));
  return {
    cluster,
    store,
    orders,
    start,
    stop,
    deploy: (kind: ActorKind, keepsMarks = true) => stop(cluster.hosts.size - 1).then(() => start(kind, keepsMarks)),
    storedAfter: async (ms: number, filter: ActorFilter) => {
      await cluster.world.run(ms);
      return (await cluster.settle(store.count(filter))).total;
    },
  };
}

const rename: ActorKindOptions["migrate"] = (snapshot) =>
  snapshot.value === "closed" ? { ...snapshot, value: "paid" } : snapshot;

describe.for([
  ["a central storage", false],
  ["a log", true],
] as const)("on %s", ([, isOnLog]) => {
  it.for<[string, Release, Release, ActorFilter, number]>([
    ["a first index", {}, { index: byCustomer }, ADA, 6],
    ["a first index and a version", {}, { version: "2", index: byCustomer }, ADA, 6],
    ["another field behind the same text", byField("cents"), byField("customer"), { index: { key: "ada" } }, 6],
    ["a removed index", { index: byCustomer }, {}, ADA, 0],
    ["a tag", { tags: ["old"] }, { tags: ["new"] }, { tags: ["new"] }, 12],
    ["a renamed final state", {}, { version: "2", end: "paid", migrate: rename }, { states: ["paid"] }, 4],
  ])("%s applies at once, and is stored without a new version", async ([, before, after, filter, expected]) => {
    const { cluster, store, deploy, storedAfter } = await shop(12, order(before), { isOnLog });
    const rows = async () =>
      (await cluster.settle(store.scan({ limit: 20 }))).map((row) => [
        row.version,
        row.revision,
        row.updatedAtMs,
        row.snapshot,
      ]);
    const stored = await rows();
    const orders = await deploy(order(after));
    const { states, ...others } = filter;
    const asked = { ...others, ...(states && { state: states[0] }) } as never;
    const [count, list] = await cluster.settle(Promise.all([orders.count(asked), orders.list(asked)]));
    expect([count.total, list.length, await storedAfter(5_000, filter)]).toEqual([expected, expected, expected]);
    expect(await rows()).toEqual(stored);
  });

  it("deleteMany erases all matches before the rows are refreshed", async () => {
    const { cluster, deploy, storedAfter } = await shop(12, order(), { isOnLog });
    const orders = await deploy(order({ index: byCustomer }));
    expect(await cluster.settle(orders.deleteMany(ADA))).toMatchObject({ count: 6, skipped: 0, failed: 0 });
    expect(await storedAfter(0, {})).toBe(6);
  });

  it("each release finds by its own index while both run, and the new one gets what the old one writes", async () => {
    const { cluster, orders: old, start, stop, storedAfter } = await shop(40, order(byField("cents")), { isOnLog });
    const orders = await start(order(byField("customer")));
    await cluster.world.run(20_000);
    await cluster.settle(Promise.all(range(10).map((n) => old.create(`late-${n}`, { customer: "ada", cents: 1 }))));
    const filter = { index: { key: "ada" } };
    expect((await cluster.settle(orders.count(filter))).total).toBe(30);
    expect(await cluster.settle(old.list({ index: { key: 1 } }))).toHaveLength(11);
    await stop(0);
    expect(await storedAfter(20_000, filter)).toBe(30);
  });

  it("deleteMany reports the matches that an older host has kept", async () => {
    const { cluster, start } = await shop(40, order(), { isOnLog });
    const orders = await start(order({ index: byCustomer }));
    await cluster.world.run(20_000);
    const { count, skipped, failed, failures } = await cluster.settle(orders.deleteMany(ADA));
    expect([count + failed, skipped, failures[0]?.code]).toEqual([20, 0, "WRONG_STATE"]);
  });
});

it("deleteMany skips an actor that leaves the state and returns during the call", async () => {
  const states = { open: { on: { work: "busy" } }, busy: { after: { 300: "open" } } } as const;
  const kind = actorKind("order", createMachine({ initial: "open", states }));
  const cluster = new Cluster({});
  const orders = actors(await cluster.host("a", [kind])).of(kind);
  await cluster.settle(Promise.all(range(10).map((n) => orders.create(`o-${n}`))));
  const deleted = orders.deleteMany({ state: "open" }, { perSecondMax: 10 });
  await cluster.world.run(50);
  await cluster.settle(orders.send("o-2", { type: "work" }));
  expect(await cluster.settle(deleted)).toEqual({ count: 9, skipped: 1, failed: 0, failures: [] });
});

it("deleteMany also reports a busy actor that an older host has kept", async () => {
  const { cluster, start } = await shop(40, order());
  const orders = await start(order({ index: byCustomer }));
  await cluster.world.run(20_000);
  const deleted = orders.deleteMany(ADA, { perSecondMax: 10 });
  await cluster.world.run(50);
  await cluster.settle(Promise.allSettled(range(40).map((n) => orders.send(`o-${n}`, { type: "close" }))));
  const { count, skipped, failed } = await cluster.settle(deleted);
  expect([count + failed, skipped]).toEqual([20, 0]);
});

it("restores the old fields after a rollback", async () => {
  const { cluster, deploy, storedAfter } = await shop(12, order({ index: byCustomer }));
  await deploy(order({ version: "2", ...byField("cents") }));
  expect(await storedAfter(5_000, ADA)).toBe(0);
  const orders = await deploy(order({ index: byCustomer }));
  expect(await storedAfter(5_000, ADA)).toBe(6);
  expect(await cluster.settle(orders.send("o-1", { type: "close" }))).toMatchObject({ status: "done" });
});

it("a finished actor keeps its index field once the migrate that renamed its source is deleted", async () => {
  const release = (version: string, field: string, options: ActorKindOptions = {}): ActorKind => {
    const entry = assign({ [field]: ({ event }: { event: { input: Context } }) => event.input.customer });
    const states = { open: { on: { close: "closed" } }, closed: { type: "final" } };
    const machine = createMachine({ version, context: { [field]: null }, entry, initial: "open", states } as never);
    const index = ({ context }: { context: Record<string, string> }) => ({
      customer: context[field],
      [`v${version}`]: true,
    });
    return actorKind("order", machine, { ...options, index } as never);
  };
  const migrate: ActorKindOptions["migrate"] = (snapshot) => ({
    ...snapshot,
    context: { buyer: (snapshot.context as unknown as Context).customer },
  });
  const { cluster, deploy, storedAfter } = await shop(12, release("1", "customer"));
  await cluster.settle((await deploy(release("2", "buyer", { migrate }))).migrateAll());
  await deploy(release("3", "buyer"));
  expect([await storedAfter(5_000, ADA), await storedAfter(0, { index: { v3: true } })]).toEqual([6, 12]);
});

it.for<[string, Release]>([
  ["is deleted", {}],
  ["throws for its version", { migrate: (snapshot, from) => (from === "1" ? expect.unreachable() : snapshot) }],
])("a finished actor keeps its index field once the migrate that changed its unit %s", async ([, last]) => {
  const inEuros: Release = { index: ({ context }) => ({ cents: context.cents * 100 }) };
  const inCents: Release = { index: ({ context }) => ({ cents: context.cents }) };
  const migrate: ActorKindOptions["migrate"] = (snapshot) => ({
    ...snapshot,
    context: { ...snapshot.context, cents: Number(snapshot.context["cents"]) * 100 },
  });
  const { cluster, deploy, storedAfter } = await shop(12, order(inEuros));
  await cluster.settle((await deploy(order({ version: "2", ...inCents, migrate }))).migrateAll());
  await deploy(order({ version: "3", ...inCents, ...last }));
  expect(await storedAfter(5_000, { index: { cents: 300 } })).toBe(1);
});

it("a finished actor keeps an index field that comes from an error in its context", async () => {
  const context = () => ({ error: Object.assign(new Error("declined"), { status: 402 }) });
  const states = { open: { on: { close: "closed" } }, closed: { type: "final" } } as const;
  const kind = actorKind("order", createMachine({ context, initial: "open", states }), {
    index: ({ context: { error } }) => ({ status: error.status, hasFailed: error instanceof Error }),
  });
  const { deploy, storedAfter } = await shop(12, kind);
  await deploy(kind);
  expect(await storedAfter(5_000, { index: { status: 402, hasFailed: true } })).toBe(12);
});

it("refreshes what a release without marks has written in between", async () => {
  const { cluster, deploy, storedAfter } = await shop(200, order({ index: byCustomer }));
  await cluster.world.run(600_000);
  await cluster.settle((await deploy(order(), false)).create("zz", { customer: "ada", cents: 1 }));
  await deploy(order({ index: byCustomer }));
  expect(await storedAfter(5_000, ADA)).toBe(101);
});

it("notices a change that shows only in the rows", async () => {
  const { cluster, deploy, storedAfter } = await shop(200, order(above(1_000)));
  await cluster.world.run(600_000);
  await deploy(order(above(99)));
  expect(await storedAfter(5_000, { index: { isLarge: true } })).toBe(100);
});

it("reads only a few rows at a start with the same code", async () => {
  const index = vi.fn(byCustomer);
  const { cluster, orders, deploy } = await shop(400, order({ index }));
  await cluster.world.run(600_000);
  await cluster.settle(Promise.all(range(40).map((n) => orders.create(`late-${n}`, { customer: "eve", cents: 1 }))));
  index.mockClear();
  const next = await deploy(order({ index }));
  await cluster.world.run(60_000);
  expect((await cluster.settle(next.count(ADA))).total).toBe(200);
  expect(index.mock.calls.length).toBeLessThan(100);
});

it("relies on an unchanged field of a large kind without marks, and computes a new one", async () => {
  const index = vi.fn((view: { context: Context }) => ({ ...byCustomer(view), isFree: view.context.cents === 0 }));
  const { cluster, start } = await shop(5_000, order({ index: byCustomer }), { hasMarks: false });
  const orders = await start(order({ index }));
  await cluster.world.run(20_000);
  expect((await cluster.settle(orders.count({ index: { isFree: false } }))).total).toBe(4_999);
  index.mockClear();
  expect((await cluster.settle(orders.count(ADA))).total).toBe(2_500);
  expect(index).not.toHaveBeenCalled();
});

it("keeps the definition of a field beside a new one, and under other minified names", () => {
  const definitions = (source: string) =>
    definitionsOf(
      order({ index: Object.assign((view: { context: Context }) => byCustomer(view), { toString: () => source }) }),
    );
  const before = definitions("({context:e})=>({customer:e.customer})");
  const after = definitions("({context:t,value:n})=>({customer:t.customer,state:n})");
  expect([...after]).toEqual(expect.arrayContaining([...before]));
});
