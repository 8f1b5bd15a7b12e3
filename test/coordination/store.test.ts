/** The store from any node of a tree, in virtual time. */
import { expect, test } from "vitest";
import { locks, stores } from "../../src/services.js";
import { ENGINES } from "./engines.js";
import { hostedTree } from "./kit.js";

test.for(ENGINES)(
  "$name: what one node writes any other reads: values, versions, deletions, who wrote and when",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const put = await world.settle(stores(a).put("stock/A1", { count: 3 }));
    expect(put.version).toBe(1);
    for (const node of [shop, a, b]) {
      const entry = await world.settle(stores(node).get("stock/A1"));
      expect(entry).toMatchObject({
        value: { count: 3 },
        version: 1,
        revision: put.revision,
        by: "shop.a",
        lease: null,
      });
    }
    await world.settle(stores(shop).put("stock/A1", { count: 2 }));
    const deleted = await world.settle(stores(b).delete("stock/A1"));
    expect([deleted.wasThere, (await world.settle(stores(b).delete("stock/A1"))).wasThere]).toEqual([true, false]);
    expect(await world.settle(stores(a).get("stock/A1"))).toBeNull();
    const history = await world.settle(stores(a).history("stock/A1"));
    expect(history.rest).toBe("end");
    expect(history.versions).toMatchObject([
      { version: 0, by: "shop.b" },
      { version: 2, value: { count: 2 }, by: "shop" },
      { version: 1, value: { count: 3 }, by: "shop.a" },
    ]);
    const earlier = stores(a).history("stock/A1", { before: deleted.revision, limit: 1 });
    expect(await world.settle(earlier)).toMatchObject({ rest: "more", versions: [{ version: 2 }] });
    expect(await world.settle(stores(a).health())).toMatchObject({ keys: 0, changes: 3, revision: deleted.revision });
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a list has all keys below a prefix in order, however many answers that takes",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine, store: { pageMax: 2 } });
    const keys = ["p/1", "p/2", "p/3", "p/4", "p/5"];
    for (const key of [...keys.toReversed(), "q"]) await world.settle(stores(a).put(key, 1));
    const list = async (...of: Parameters<ReturnType<typeof stores>["list"]>) =>
      (await world.settle(stores(b).list(...of))).entries.map(({ key }) => key);
    expect(await list("p/")).toEqual(keys);
    expect(await list("p/", { limit: 3 })).toEqual(keys.slice(0, 3));
    expect(await list()).toEqual([...keys, "q"]);
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a transaction does all or nothing; updates of several nodes at once all count",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    const claim = (by: string) => ({
      compare: [{ key: "owner", exists: false }],
      success: [{ type: "put", key: "owner", value: by } as const],
      failure: [{ type: "get", key: "owner" } as const],
    });
    expect(await world.settle(stores(a).transaction(claim("a")))).toMatchObject({
      succeeded: true,
      results: [{ type: "store.put", version: 1 }],
    });
    expect(await world.settle(stores(b).transaction(claim("b")))).toMatchObject({
      succeeded: false,
      results: [{ type: "store.got", entry: { value: "a" } }],
    });
    const add = (count: number | undefined): number => (count ?? 0) + 1;
    const updates = [a, b, shop, a, b].map((node) => stores(node).update("count", add));
    expect((await world.settle(Promise.all(updates))).toSorted((one, other) => one - other)).toEqual([1, 2, 3, 4, 5]);
    expect(await world.settle(stores(a).get("count"))).toMatchObject({ value: 5, version: 5 });
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)(
  "$name: a refusal says why; who lost a lock cannot write under it once the next holder has",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine, store: { valueBytesMax: 10 } });
    expect(await world.failure(stores(a).put("k", "longer than that"))).toMatchObject({
      code: "REQUEST_REFUSED",
      reason: "VALUE_TOO_LARGE",
      message: expect.stringContaining("valueBytesMax"),
    });
    expect(await world.failure(stores(a).get(""))).toMatchObject({ reason: "INVALID_KEY" });
    const first = await world.settle(locks(a).acquire("stock"));
    await world.settle(first.release());
    const second = await world.settle(locks(b).acquire("stock"));
    await world.settle(stores(b).put("stock/A1", 1, { token: second.token }));
    const late = { token: first.token };
    expect(await world.failure(stores(a).put("stock/A1", 2, late))).toMatchObject({ reason: "STALE_TOKEN" });
    expect(await world.failure(stores(a).delete("stock/A1", late))).toMatchObject({ reason: "STALE_TOKEN" });
    await world.settle(second.release());
    await world.end(a, b);
    await world.end(shop);
  },
);

test.for(ENGINES)("$name: a leased key lasts as long as its process, however idle, and no longer", async (engine) => {
  const { world, shop, a, b } = await hostedTree({ engine, leaseMs: 5_000 });
  const isThere = async (key: string) => (await world.settle(stores(shop).get(key))) !== null;
  await world.settle(stores(a).put("up/a", 1, { isLeased: true }));
  const success = [{ type: "put", key: "up/b", value: 1, isLeased: true } as const];
  await world.settle(stores(b).transaction({ success }));
  await world.run(60_000);
  expect([await isThere("up/a"), await isThere("up/b")]).toEqual([true, true]);
  world.kill(a);
  await world.run(6_000);
  expect([await isThere("up/a"), await isThere("up/b")]).toEqual([false, true]);
  await world.end(b);
  expect(await isThere("up/b")).toBe(false);
  await world.end(shop);
});

test.for(ENGINES)(
  "$name: a lease is not renewed any more when its last key was deleted, or put to stay",
  async (engine) => {
    const { world, shop, a, b } = await hostedTree({ engine });
    for (const key of ["x", "y"]) await world.settle(stores(a).put(key, 1, { isLeased: true }));
    await world.settle(stores(a).delete("x"));
    await world.settle(stores(a).put("y", 2));
    await world.run(30_000);
    const sinceMs = world.nowMs;
    await world.run(60_000);
    expect(world.sent("status.request", { sinceMs })).toEqual([]);
    expect(await world.settle(stores(b).get("y"))).toMatchObject({ value: 2 });
    await world.end(a, b);
    await world.end(shop);
  },
);

test("an update leaves an ephemeral key with its process, whichever node makes it", async () => {
  const { world, shop, a, b } = await hostedTree();
  for (const key of ["own", "other", "kept"]) await world.settle(stores(a).put(key, 0, { isLeased: true }));
  await world.settle(stores(a).update("own", () => 1));
  await world.settle(stores(b).update("other", () => 1));
  await world.settle(stores(a).update("kept", () => 1, { isLeased: false }));
  const keys = async () => (await world.settle(stores(shop).list())).entries.map(({ key }) => key);
  await world.settle(b.stop());
  await world.run(60_000);
  expect(await keys()).toEqual(["kept", "other", "own"]);
  await world.settle(a.stop());
  expect(await keys()).toEqual(["kept"]);
});
