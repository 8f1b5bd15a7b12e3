/** Tasks among many that are awaited or delayed. */
import type { App } from "fractal-tree/app";
import { job, startReplica } from "./systems.js";
import { closedLoops, fill, type Load, rounds, type Workload } from "./workload.js";

const HOUR_MS = 3_600_000;

export const TASKS: readonly Workload[] = [
  { label: "a task, by callers that await a result", size: 500, items: 10_000, start: awaited },
  { label: "a task, by delayed tasks", size: 2_000, items: 5_000, start: besideDelayed },
  { label: "a listed task, by tasks in the list", size: 3_000, items: 60_000, start: listed },
];

async function awaited(size: number): Promise<Load> {
  const app = await startWithDelayed(0);
  return closedLoops(app, size, (index) => runTask(app, index));
}

async function besideDelayed(size: number): Promise<Load> {
  const app = await startWithDelayed(size);
  return closedLoops(app, 32, (index) => runTask(app, index));
}

async function listed(size: number): Promise<Load> {
  const app = await startWithDelayed(size);
  return rounds(app, size, () => app.tasks.list({ limit: size }));
}

async function startWithDelayed(tasks: number): Promise<App> {
  const app = await startReplica({ tasks: job.handler(() => {}) });
  await fill(tasks, (index) => app.tasks.create(job, index, { delayMs: HOUR_MS + index }));
  return app;
}

async function runTask(app: App, input: number): Promise<void> {
  const { result } = await app.tasks.create(job, input);
  await result;
}
