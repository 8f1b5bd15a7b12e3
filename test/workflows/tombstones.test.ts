/** In the store, a caller's id outlasts the bound that deletes its run, and failures outlast the default bound. */
import { randomBytes } from "node:crypto";
import { expect, it, onTestFinished, vi } from "vitest";
import { testApp } from "../../src/testing/index.js";
import { wholeStore } from "../../src/coordination/store/store.js";
import type { Retention } from "../../src/workflows.js";
import { readHead } from "../../src/workflows/state/store-layout.js";

const HOUR_MS = 3_600_000;
const ORDER = { name: "order", steps: [{ id: "charge" }] };
const OTHER = [{ id: "other" }];
const TOMBSTONES = "ft/workflows/deleted/";

async function shop(retention?: Retention, store = {}) {
  const charge = vi.fn();
  const executors = { charge, other() {}, fail: () => Promise.reject(new Error("down")) };
  const workflows = { executors, ...(retention && { retention }) };
  const app = await testApp({ name: "shop", logger: "silent", workflows, parts: { services: { store } } });
  onTestFinished(() => app.stop());
  const heldIds = async () =>
    (await wholeStore(app.node).list(TOMBSTONES)).entries.map(({ key }) => key.slice(TOMBSTONES.length));
  const prune = async (afterMs = 2_000): Promise<void> => {
    await app.pass(afterMs);
    await app.workflows.prune();
  };
  return { app, flows: app.workflows, charge, heldIds, prune };
}

it("holds a caller's id for an hour after endedMax has deleted its run, and no generated id", async () => {
  const { app, flows, charge, heldIds, prune } = await shop({ endedMax: 0 });
  await flows.run(ORDER, { id: "order-1" });
  await flows.run(OTHER);
  await flows.result(await flows.start(OTHER));
  await prune();
  expect([await flows.list(), await heldIds()]).toEqual([[], ["order-1"]]);
  const repeats = await Promise.all([flows.start(ORDER, { id: "order-1" }), flows.create(ORDER, { id: "order-1" })]);
  expect(repeats).toEqual(["order-1", "order-1"]);
  await expect(flows.run(ORDER, { id: "order-1" })).rejects.toMatchObject({ code: "WORKFLOW_NOT_FOUND" });
  await expect(flows.start(OTHER, { id: "order-1" })).rejects.toMatchObject({ code: "ID_CONFLICT", existing: "order" });
  expect(charge).toHaveBeenCalledTimes(1);
  await app.pass(HOUR_MS);
  await flows.run(ORDER, { id: "order-1" });
  expect(charge).toHaveBeenCalledTimes(2);
  await prune();
  await prune(HOUR_MS + 60_000);
  expect(await heldIds()).toEqual([]);
});

it("frees an id at delete, at prune with a retention, and after endedMs", async () => {
  const { flows, charge, heldIds, prune } = await shop({ endedMax: 0, endedMs: 300_000 });
  await flows.run(ORDER, { id: "order-1" });
  await prune();
  expect([await flows.delete("order-1"), await flows.delete("order-1")]).toEqual([true, false]);
  await flows.run(ORDER, { id: "order-1" });
  await flows.prune({ endedMax: 0 });
  await flows.run(ORDER, { id: "order-1" });
  expect(charge).toHaveBeenCalledTimes(3);
  await prune();
  await prune(400_000);
  expect(await heldIds()).toEqual([]);
});

it("holds the id of a run that has given way to a new one", async () => {
  const { flows, charge, heldIds } = await shop(undefined, { bytesMax: 200_000 });
  const variables = { text: randomBytes(20_000).toString("base64") };
  for (let count = 0; count < 12; count++) await flows.run(ORDER, { id: `order-${count}`, variables });
  expect(await heldIds()).toContain("order-0");
  await flows.start(ORDER, { id: "order-0" });
  expect([await flows.list({ ids: ["order-0"] }), charge.mock.calls.length]).toEqual([[], 12]);
});

it("rejects new runs while held ids fill the store, and admits them an hour later", async () => {
  const { app, flows } = await shop(undefined, { keysMax: 30 });
  const runAll = async (): Promise<void> => {
    for (let count = 0; count < 30; count++) await flows.run(ORDER, { id: `order-${count}` });
  };
  await expect(runAll()).rejects.toThrow("STORE_FULL");
  expect(await flows.list({ ids: ["order-0"] })).toHaveLength(1);
  await app.pass(HOUR_MS + 60_000);
  await flows.run(ORDER, { id: "later" });
});

it("keeps a failed run for a week beyond the default bound", async () => {
  const { flows, prune } = await shop();
  await expect(flows.run([{ id: "fail" }], { id: "failed" })).rejects.toThrow("down");
  await prune();
  await Promise.all(Array.from({ length: 1_001 }, () => flows.run(OTHER)));
  await prune(6 * 24 * HOUR_MS);
  expect(await flows.list({ offset: 1_000 })).toMatchObject([{ id: "failed" }]);
  await prune(24 * HOUR_MS);
  expect(await flows.list({ offset: 1_000 })).toEqual([]);
});

it("reads the tombstone and the head that release 0.13.0 stores", async () => {
  const { app, flows } = await shop();
  const tombstone = JSON.parse('{"name":"order","endedMs":4102444800000}') as object;
  await wholeStore(app.node).put(`${TOMBSTONES}order-1`, tombstone);
  await expect(flows.start(OTHER, { id: "order-1" })).rejects.toMatchObject({ existing: "order" });
  const value = Buffer.from('[{"id":"order-2","dueMs":null},"",{"layout":1,"dueMs":null,"holdsId":true}]\n');
  expect(readHead({ key: "ft/workflows/run/order-2", value, revision: 1 } as never).holdsId).toBe(true);
});
