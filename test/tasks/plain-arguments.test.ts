/** Wrappers add their dependencies to a handler's argument with a spread, which copies only own properties. */
import { once } from "node:events";
import { expect, test } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting, type RunningTask, tasks } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";

test("a copy of a handler's argument has its meta, and a signal that a cancellation aborts", async () => {
  await using shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await shop.start();
  const { id } = await tasks(shop).create({ type: "report", meta: { tenant: "7" } });
  const { signal, meta } = await new Promise<RunningTask>((resolve, reject) => {
    const report = (task: RunningTask): Promise<unknown> => {
      resolve({ ...task });
      return once(task.signal, "abort");
    };
    tasks(shop).work({ report }).catch(reject);
  });
  expect(meta).toEqual({ tenant: "7" });
  await Promise.all([once(signal, "abort"), tasks(shop).cancel(id)]);
  expect(signal.reason).toMatchObject({ code: "TASK_REVOKED" });
});

test("a copy of an executor's argument has its signal and variables", async () => {
  await using shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await shop.start();
  const copy = await new Promise((resolve, reject) => {
    workflows(shop, { executors: { report: (context) => resolve({ ...context }) } })
      .start([{ id: "report" }], { variables: { tenant: "7" } })
      .catch(reject);
  });
  expect(copy).toMatchObject({ signal: expect.any(AbortSignal), variables: { tenant: "7" }, step: { id: "report" } });
});
