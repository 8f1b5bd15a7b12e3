/** The root's heap while half a million tasks wait for a retry. */
import type { Remote } from "../app/remote.js";
import type { Measure, Reading } from "../harness/bench.js";
import { type Replica, RETRY_DELAY_MS } from "./replica.js";
import { FILL_ROWS, type Stage } from "./stage.js";

export const FEW_RETRIES = "few retries";
export const MANY_RETRIES = "many retries";

export async function measureRetries(stage: Stage, measure: Measure): Promise<void> {
  const failed = Math.ceil(stage.tasks / 2);
  await using few = await stage.startReplica("few_retries");
  await using many = await stage.startReplica("many_retries");
  await few.fail(failed);
  await many.fail(failed);
  const retries = `many_retries.task_backlog where wake_ms > ${Date.now() + RETRY_DELAY_MS / 2}`;
  await stage.untilRows(1, retries);
  for (let rest = 49 * failed; rest > 0; rest -= FILL_ROWS) await many.copy(Math.min(rest, FILL_ROWS), retries);
  await measure([
    { variant: FEW_RETRIES, measure: () => read(few) },
    { variant: MANY_RETRIES, measure: () => read(many) },
  ]);
}

async function read(root: Remote<Replica>): Promise<readonly Reading[]> {
  return [
    { case: "delayed", unit: "tasks", value: await root.count("delayed") },
    { case: "heap", unit: "MB", value: (await root.heapBytes()) / 1e6 },
  ];
}
