/** What a full quota still lets through. In virtual time. */
import { describe, expect, test } from "vitest";
import { linkTasks, startApp } from "../../../src/app.js";
import { createNode, memoryLog } from "../../../src/index.js";
import { hosting, locks, stores, type StoreTransaction, type TaskContext, tasks } from "../../../src/services.js";
import { SimulatedWorld } from "../../../src/testing/index.js";
import { confinedTree, shopGrant, verdictOf } from "./kit.js";

test.for([{ debounce: { key: "leeds/a", delayMs: 60_000 } }, { replace: { key: "leeds/a" } }])(
  "a task with %j takes the place of its predecessor, and no other",
  async (terms) => {
    const { world, leeds } = await confinedTree({ itemsMax: 1 });
    const verdicts = [];
    for (const more of [terms, terms, terms, {}])
      verdicts.push(await verdictOf(world, tasks(leeds).create({ type: "sale", ...more })));
    expect(verdicts).toEqual(["ok", "ok", "ok", "QUOTA_EXCEEDED"]);
  },
);

test("an open shop sends one sale at a time while offline shops fill its region's quota", async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const shared = { logger: "silent", thresholds: { failed: { count: 100 } } } as const;
  const confine = () => ({ creates: ["sale"], itemsMax: 5 });
  const hosted = hosting(memoryLog({ clock: world.clock }));
  const office = world.process("hq", (here) => createNode({ path: "hq", ...here, ...shared, confine, ...hosted }));
  world.process("north", (here) => createNode({ path: "hq.north", ...here, ...shared }));
  const settle = async <Value>(work: Promise<Value>): Promise<Value> =>
    (await Promise.all([work, world.run(10_000)]))[0];
  const openShop = async (id: string, sales: number) => {
    const app = await settle(startApp({ name: "site", storage: "memory", clock: world.clock, logger: "silent" }));
    const node = world.process(id, (here) =>
      createNode({ path: `hq.north.${id}`, ...here, ...shared, autonomous: true }),
    );
    linkTasks(app, node, { up: ["sale"] });
    await settle(Promise.all(Array.from({ length: sales }, () => app.tasks.create({ type: "sale" }))));
  };
  await openShop("closed", 5);
  world.network.partition(["closed"], ["hq", "north"]);
  await openShop("airport", 3);
  expect(await settle(tasks(office).list())).toHaveLength(6);

  const booked: unknown[] = [];
  await settle(tasks(office).work({ sale: ({ site }: TaskContext) => void booked.push(site) }));
  await world.run(120_000);
  expect(booked.filter((site) => site === "hq.north.airport")).toHaveLength(3);
});

const FULL = "QUOTA_EXCEEDED";
const text = (length: number): string => "x".repeat(length);
const forever = (): Promise<never> => new Promise(() => {});
const put = (name: string, length = 100) => ({ type: "put", key: `leeds/${name}`, value: text(length) }) as const;
const remove = (name: string) => ({ type: "delete", key: `leeds/${name}` }) as const;

describe.for([
  { itemsMax: 2, bytesMax: 216 },
  { itemsMax: 1, bytesMax: 50 },
])("two keys of 108 bytes under %j", (quota) => {
  const [met, unmet] = [[{ key: "leeds/a", exists: true }], [{ key: "leeds/a", exists: false }]];

  test.for<[string, string, StoreTransaction]>([
    ["an equal value", "ok", { success: [put("a")] }],
    ["a smaller value", "ok", { success: [put("a", 99)] }],
    ["a rename", "ok", { success: [put("c"), remove("a")] }],
    ["moving bytes between keys", "ok", { success: [put("a", 150), put("b", 50)] }],
    ["a failing condition", "ok", { compare: unmet, success: [put("c")] }],
    ["an unused failure branch", "ok", { compare: met, failure: [put("c")] }],
    ["a larger value", FULL, { success: [put("a", 101)] }],
    ["a rename that grows", FULL, { success: [put("c", 101), remove("a")] }],
    ["two small keys for one", FULL, { success: [put("c", 1), put("d", 1), remove("a")] }],
    ["a deletion in the other branch", FULL, { compare: unmet, success: [remove("a")], failure: [put("c")] }],
    ["a key for a deleted one", FULL, { success: [put("c"), remove("gone")] }],
    ["a key for its parent's", FULL, { success: [put("c"), remove("parent")] }],
    ["writing a deleted key again", FULL, { success: [put("gone")] }],
  ])("%s: %s", async ([, verdict, transaction]) => {
    const { world, hq, leeds, grants } = await confinedTree();
    await world.settle(stores(hq).transaction({ success: [put("parent")] }));
    await world.settle(stores(leeds).transaction({ success: [put("a"), put("b"), put("gone")] }));
    await world.settle(stores(leeds).delete("leeds/gone"));
    grants.set("leeds", { ...shopGrant("leeds"), ...quota });
    expect(await verdictOf(world, stores(leeds).transaction(transaction))).toBe(verdict);
    expect(await verdictOf(world, stores(leeds).put("leeds/z", 0))).toBe(FULL);
  });
});

test("a deletion frees nothing if the store rejects its transaction", async () => {
  const { world, leeds } = await confinedTree({ itemsMax: 1 });
  await world.settle(stores(leeds).put("leeds/a", 1, { token: 2 }));
  const success = [put("b"), { ...remove("a"), token: 1 }];
  expect(await verdictOf(world, stores(leeds).transaction({ success }))).toBe("STALE_TOKEN");
  expect(await verdictOf(world, stores(leeds).put("leeds/b", 1))).toBe(FULL);
});

test("an owner takes its lock again, and another learns that the lock is busy", async () => {
  const { world, leeds } = await confinedTree({ itemsMax: 1 });
  await world.settle(locks(leeds).acquire("leeds/a", { owner: "till" }));
  expect(await verdictOf(world, locks(leeds).acquire("leeds/a", { owner: "till" }))).toBe("ok");
  expect(await world.settle(locks(leeds).tryAcquire("leeds/a"))).toBeNull();
  expect(await verdictOf(world, locks(leeds).acquire("leeds/a"))).toBe(FULL);
  expect(await verdictOf(world, locks(leeds).tryAcquire("leeds/b"))).toBe(FULL);
});

test("a full quota accepts a repeated id of a task or a worker", async () => {
  const { world, leeds, grants } = await confinedTree();
  const add = (id: string): Promise<string[]> => {
    const attempts = [tasks(leeds).create({ type: "sale", id }), tasks(leeds).work({ refund: () => {} }, { id })];
    return Promise.all(attempts.map((attempt) => verdictOf(world, attempt)));
  };
  await add("leeds/a");
  await add("leeds/b");
  grants.set("leeds", { ...shopGrant("leeds"), itemsMax: 2 });
  expect(await add("leeds/a")).toEqual(["ok", "ok"]);
  expect(await add("leeds/c")).toEqual([FULL, FULL]);
});

test.for([
  ["waits for a retry", { replace: { key: "leeds/a" } }, "ok"],
  ["waits for a retry", { debounce: { key: "leeds/a", delayMs: 1 } }, "ok"],
  ["runs", { replace: { key: "leeds/a", cancelsRunning: true } }, "ok"],
  ["runs", { replace: { key: "leeds/a" } }, FULL],
  ["runs", { debounce: { key: "leeds/a", delayMs: 1 } }, FULL],
] as const)("the successor of a task that %s, with %j: %s", async ([state, terms, verdict]) => {
  const { world, hq, leeds } = await confinedTree({ itemsMax: 1 });
  const sale = (): Promise<never> => (state === "runs" ? forever() : Promise.reject(new Error("declined")));
  await world.settle(tasks(hq).work({ sale }));
  const create = (): Promise<unknown> =>
    tasks(leeds).create({ type: "sale", retry: { initialDelayMs: 60_000 }, ...terms });
  await world.settle(create());
  await world.run(1_000);
  expect(await verdictOf(world, create())).toBe(verdict);
  expect(await verdictOf(world, tasks(leeds).create({ type: "sale" }))).toBe(FULL);
});

test.for([
  { debounce: { key: "leeds/a", delayMs: 60_000 } },
  { replace: { key: "leeds/a" }, runAt: new Date("2100-01-01") },
])("a task with %j may be as large as its predecessor, and no larger", async (terms) => {
  const { world, leeds, grants } = await confinedTree();
  const create = (length: number): Promise<string> =>
    verdictOf(world, tasks(leeds).create({ type: "sale", input: text(length), ...terms }));
  await create(100);
  grants.set("leeds", { ...shopGrant("leeds"), bytesMax: 100 });
  expect([await create(100), await create(101), await create(99)]).toEqual(["ok", FULL, "ok"]);
});
