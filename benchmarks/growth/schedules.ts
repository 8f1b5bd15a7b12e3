/** Declaring and listing schedules among many. None of them fires. */
import type { App } from "fractal-tree/app";
import { job, startReplica } from "./systems.js";
import { closedLoops, fill, type Load, rounds, type Workload } from "./workload.js";

const CENTURY_MS = 100 * 365 * 86_400_000;

export const SCHEDULES: readonly Workload[] = [
  { label: "declaring and removing a schedule, by schedules", size: 500, items: 3_000, start: declared },
  { label: "a listed schedule, by schedules in the list", size: 1_000, items: 30_000, start: listed },
];

async function declared(size: number): Promise<Load> {
  const app = await startWithSchedules(size);
  return closedLoops(app, 32, async (index) => {
    await declare(app, `new${index}`);
    await app.schedules.remove(`new${index}`);
  });
}

async function listed(size: number): Promise<Load> {
  const app = await startWithSchedules(size);
  return rounds(app, size, () => app.schedules.list({ limit: size }));
}

async function startWithSchedules(count: number): Promise<App> {
  const app = await startReplica({ tasks: job.handler(() => {}) });
  await fill(count, (index) => declare(app, `s${index}`));
  return app;
}

function declare(app: App, name: string): Promise<unknown> {
  return app.schedules.declare(name, { everyMs: CENTURY_MS, task: job, input: 0 });
}
