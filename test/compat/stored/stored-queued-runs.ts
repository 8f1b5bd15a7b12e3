/** The fields that order the queue of runs: `queue` and `ancestry` in a summary, `rankMs` and `demands` in the store's index. */
import assert from "node:assert/strict";
import type { Release } from "../entry-points.js";
import { until, WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

const SLEEP_MS = 10_000;
const CHILD = [
  { id: "nap", sleep: SLEEP_MS },
  { id: "pack", dependencies: ["nap"] },
];

/** The child is due after the newer run, so only its rank puts it first. */
async function write(api: Release, storage: string): Promise<void> {
  {
    await using app = await startShop(api, storage, { workflows: { executors: { pack: () => {} } } });
    await app.workflows.start([{ id: "ship", workflow: CHILD }], { id: "older" });
    await until(async () => {
      const [child] = await app.workflows.list({ parent: "older" });
      return child !== undefined && (await app.workflows.get(child.id))?.steps[0]?.status !== "pending";
    });
  }
  await using app = await startShop(api, storage, {});
  await app.workflows.start([{ id: "greet" }], { id: "newer" });
}

async function check(api: Release, storage: string): Promise<void> {
  const steps: string[] = [];
  const executors = { pack: () => steps.push("pack"), greet: () => steps.push("greet") };
  await using app = await startShop(api, storage, { workflows: { executors, runsMax: 1 } });
  await app.workflows.result("older", WAIT);
  await app.workflows.result("newer", WAIT);
  assert.deepEqual(steps, ["pack", "greet"]);
}

/** The keys name the archives in frozen-queued-runs. */
export const QUEUED_RUN_FORMATS = onAppStorages({ write, check, checkAfterMs: SLEEP_MS });
