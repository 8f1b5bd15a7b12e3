/** A child run that has inherited an idempotency key and a grandchild, and has not reached those steps yet. */
import assert from "node:assert/strict";
import type { App } from "../../../src/app.js";
import type { Release } from "../entry-points.js";
import { until, WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

function start(api: Release, storage: string): Promise<App> {
  return startShop(api, storage, {
    workflows: {
      executors: { pay: ({ idempotencyKey }) => idempotencyKey },
    },
  });
}

async function childWaitingFor({ workflows }: App, signal: string): Promise<string> {
  const query = { waitsFor: `signal:${signal}` };
  await until(async () => (await workflows.list(query)).length === 1);
  return (await workflows.list(query))[0]?.id ?? "";
}

/** Lets the latest child pay, and returns its id. */
async function pay(app: App): Promise<string> {
  await app.workflows.signal(await childWaitingFor(app, "begin"), "begin");
  return await childWaitingFor(app, "end");
}

async function keysOf({ workflows }: App, id: string): Promise<readonly unknown[]> {
  const { steps } = await workflows.get(id);
  return [steps["pay"]?.result, JSON.stringify(steps["inner"]?.result)];
}

async function write(api: Release, storage: string): Promise<void> {
  await using app = await start(api, storage);
  const inner = { id: "inner", workflow: [{ id: "pay" }] };
  const workflow = api.sequential({ id: "begin", signal: "begin" }, "pay", inner, { id: "end", signal: "end" });
  await app.workflows.start([{ id: "child", workflow }], { id: "order" });
  await app.store.put("keys", await keysOf(app, await pay(app)));
  // This gives the child up as a timeout does.
  await app.workflows.updateStep("order", "child", { status: "failed" });
  await app.workflows.rerun("order");
  await childWaitingFor(app, "begin");
}

async function check(api: Release, storage: string): Promise<void> {
  await using app = await start(api, storage);
  const id = await pay(app);
  await app.workflows.signal(id, "end");
  await app.workflows.result("order", WAIT);
  const before = (await app.store.get("keys"))?.value as readonly unknown[];
  assert.equal(new Set([...before, ...(await keysOf(app, id))]).size, 2);
}

/** The keys name the archives in frozen-inherited-keys. */
export const INHERITED_KEY_FORMATS = onAppStorages({ write, check });
