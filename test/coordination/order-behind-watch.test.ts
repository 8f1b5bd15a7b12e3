/** While a watch opens, the store's reads and writes wait for it. The node's later requests must not overtake them. */
import { expect, test } from "vitest";
import { createNode, memoryLog } from "../../src/index.js";
import { barriers, hosting, locks, type Store, stores, tasks } from "../../src/services.js";
import { SimulatedWorld } from "../../src/testing/index.js";

const DELAY_MS = 20;

async function startTill() {
  const world = new SimulatedWorld({ seed: 1, network: { minDelayMs: DELAY_MS, maxDelayMs: DELAY_MS } });
  const shop = world.process("shop", (here) =>
    createNode({ path: "shop", ...here, logger: "silent", ...hosting(memoryLog({ clock: here.clock })) }),
  );
  const till = world.process("till", (here) => createNode({ path: "shop.till", ...here, logger: "silent" }));
  const settle = async <Value>(work: Promise<Value>): Promise<Value> => {
    let hasEnded = false;
    const note = (): void => void (hasEnded = true);
    work.then(note, note);
    await world.until(() => hasEnded, { withinMs: 300_000 });
    return await work;
  };
  await world.run(3_000);
  await settle(stores(shop).put("stock", 10));
  return { world, shop, till, settle };
}

const WRITES = [
  { name: "put", write: (store: Store) => store.put("stock", 9), left: 9 },
  { name: "delete", write: (store: Store) => store.delete("stock"), left: undefined },
  {
    name: "transaction",
    write: (store: Store) => store.transaction({ success: [{ type: "put", key: "stock", value: 8 }] }),
    left: 8,
  },
];

test.for(WRITES)("a lock's next holder sees the $name that was sent before the release", async ({ write, left }) => {
  const { world, shop, till, settle } = await startTill();
  const held = await settle(locks(till).acquire("stock"));
  const seen = locks(shop)
    .acquire("stock")
    .then(() => stores(shop).get("stock"));
  await world.run(500);
  stores(till).watch("prices/");
  await settle(Promise.all([write(stores(till)), held.release()]));
  expect((await settle(seen))?.value).toBe(left);
});

test.for(WRITES)(
  "a task sees the $name that was sent before it, by a node without a lease",
  async ({ write, left }) => {
    const { shop, till, settle } = await startTill();
    await settle(
      tasks(shop).work({
        count: () =>
          stores(shop)
            .get("stock")
            .then((entry) => entry?.value),
      }),
    );
    stores(till).watch("prices/");
    const [, task] = await settle(Promise.all([write(stores(till)), tasks(till).create({ type: "count" })]));
    expect(await settle(task.result)).toBe(left);
  },
);

test.for([true, false])(
  "a barrier's participants see a large put before an arrival (watch: %s)",
  async (isWatching) => {
    const { world, shop, till, settle } = await startTill();
    const open = (node: typeof shop) => settle(barriers(node).open("counted", { participants: 2 }));
    const atTill = await open(till);
    const seen = (await open(shop)).arrive().then(() => stores(shop).get("stock"));
    await world.run(500);
    world.network.throttle(["till"], 100_000);
    if (isWatching) stores(till).watch("prices/");
    const put = await settle(Promise.all([stores(till).put("stock", "x".repeat(60_000)), atTill.arrive()]));
    expect((await settle(seen))?.revision).toBe(put[0].revision);
  },
);

test("a read that was sent before a release does not see the next holder's write", async () => {
  const { world, shop, till, settle } = await startTill();
  const held = await settle(locks(till).acquire("stock"));
  const written = locks(shop)
    .acquire("stock")
    .then(() => stores(shop).put("stock", 0));
  await world.run(500);
  stores(till).watch("prices/");
  const [read] = await settle(Promise.all([stores(till).get("stock"), held.release(), written]));
  expect(read?.value).toBe(10);
});

test("watches that alternate with writes open together, and each sees its write", async () => {
  const { world, till, settle } = await startTill();
  const keys = Array.from({ length: 50 }, (_, number) => `key/${number}/`);
  const startMs = world.clock.now();
  const changes = keys.map(async (key) => {
    const [change] = await Promise.all([stores(till).watch(key).next(), stores(till).put(key, 1)]);
    return change.value?.key;
  });
  expect(await settle(Promise.all(changes))).toEqual(keys);
  expect(world.clock.now() - startMs).toBeLessThan(20 * DELAY_MS);
});

test("a lock holder's write behind a watch ends with its lease, and the watch begins before the next write", async () => {
  const { world, till, settle } = await startTill();
  await settle(locks(till).acquire("stock"));
  world.network.partition(["till"], ["shop"]);
  const change = stores(till).watch("stock").next();
  await expect(settle(stores(till).put("stock", 9))).rejects.toMatchObject({ code: "LEASE_LOST" });
  const again = stores(till).put("stock", 8);
  world.network.heal();
  await settle(again);
  expect((await settle(change)).value?.value).toBe(8);
});

test("writes behind a watch go out in order under the next lease, if the lost lease held no lock", async () => {
  const { world, till, settle } = await startTill();
  await settle(stores(till).put("stock", 9));
  world.network.partition(["till"], ["shop"]);
  const watch = stores(till).watch("stock");
  const writes = Promise.all([8, 7].map((left) => stores(till).put("stock", left)));
  writes.catch(() => {});
  const abandoned = stores(till).put("stock", 0, { timeoutMs: 30_000 });
  await expect(settle(abandoned)).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
  const last = stores(till).put("stock", 6);
  world.network.heal();
  await settle(Promise.all([writes, last]));
  const changes = await settle(Promise.all([watch.next(), watch.next(), watch.next()]));
  expect(changes.map(({ value }) => value?.value)).toEqual([8, 7, 6]);
});

test("a task sees the write before it, when both have waited behind a watch for the next lease", async () => {
  const { world, shop, till, settle } = await startTill();
  await settle(tasks(shop).work({ count: async () => (await stores(shop).get("stock"))?.value }));
  await settle(stores(till).put("stock", 9));
  world.network.partition(["till"], ["shop"]);
  stores(till).watch("prices/");
  const sent = Promise.all([stores(till).put("stock", 8), tasks(till).create({ type: "count" })]);
  sent.catch(() => {});
  await world.run(30_000);
  world.network.heal();
  const [, task] = await settle(sent);
  expect(await settle(task.result)).toBe(8);
});
