/** What an item costs one replica and PostgreSQL, as a task of its own and as one of ten in a task. */
import { type App, operation, startApp, task } from "fractal-tree/app";
import { cpuMicros } from "../actors/load.js";
import type { Stage } from "../app/fleet.js";
import { serverCpuMicros } from "../app/server.js";
import { TUNED_WORKER } from "../app/throughput.js";
import type { Measure, Reading } from "../harness/bench.js";

const TASKS_IN_FLIGHT = 1_000;
const index = task("index", operation<readonly number[], void>());

export async function measureBatches(measure: Measure, postgres: Stage["postgres"], items: number): Promise<void> {
  const tasks = index.handler(() => {});
  const storage = postgres.connectionString;
  await using app = await startApp({ name: "batches", storage, tasks, parts: { tasks: TUNED_WORKER } });
  const usedMicros = (): number => cpuMicros() + serverCpuMicros(postgres);

  async function costOf(itemsPerTask: number): Promise<Reading[]> {
    const count = Math.ceil(items / itemsPerTask);
    const beforeMicros = usedMicros();
    await runTasks(app, count, itemsPerTask);
    return [{ case: "CPU per item", unit: "µs", value: (usedMicros() - beforeMicros) / (count * itemsPerTask) }];
  }

  await measure([
    { variant: "ten items", measure: () => costOf(10) },
    { variant: "plain", measure: () => costOf(1) },
  ]);
}

async function runTasks(app: App, count: number, itemsPerTask: number): Promise<void> {
  const ids = Array.from({ length: itemsPerTask }, (_, id) => id);
  const runTask = async (): Promise<void> => (await app.tasks.create(index, ids)).result;
  for (let left = count; left > 0; left -= TASKS_IN_FLIGHT)
    await Promise.all(Array.from({ length: Math.min(left, TASKS_IN_FLIGHT) }, runTask));
  // A list waits until the records of the ended tasks are written, which is part of their cost.
  await app.tasks.list({ state: "completed", limit: 1 });
}
