/** Workflow runs whose results are awaited. Memory storage does not poll for results, so these use the other storages. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type App, operation, payload, stepType, workflow } from "fractal-tree/app";
import { findPostgres, startPostgres } from "../../test/support/servers/postgres.js";
import { serverCpuMicros } from "../app/server.js";
import { together } from "../harness/child-process.js";
import { startReplica } from "./systems.js";
import { fill, leavePending, type Load, loadOf, rounds, type Workload } from "./workload.js";

const step = stepType("step", operation<number, number>());
const short = workflow("short", operation<{}, void>())
  .step("only", step, () => ({ input: 1 }))
  .build();
const approval = workflow("approval", operation<{}, void>()).signal("approve", "approval", payload()).build();

export const WORKFLOWS: readonly Workload[] = [
  { label: "a run on a folder, by runs that are awaited at once", size: 200, items: 2_000, start: bursts },
  { label: "an idle second on PostgreSQL, by awaited runs", size: 200, items: 3, start: idle },
];

async function bursts(size: number): Promise<Load> {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-growth-"));
  const removal = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  const app = await startOn(`file:${folder}`);
  const runs = app.workflows.of(short);
  return rounds(together(removal, app), size, () => Promise.all(Array.from({ length: size }, () => runs.run({}))));
}

async function idle(size: number): Promise<Load> {
  const postgres = await startPostgres(await findPostgres());
  const app = await startOn(postgres.connectionString);
  const runs = app.workflows.of(approval);
  await fill(size, async () => leavePending(runs.result(await runs.start({}))));
  const load = loadOf(together(postgres, app), (seconds) => sleep(1_000 * seconds, seconds));
  return { ...load, serverCpuMicros: () => serverCpuMicros(postgres) };
}

function startOn(storage: string): Promise<App> {
  const executors = step.implement(({ input }) => input);
  return startReplica({ storage, workflows: { definitions: [short, approval], executors } });
}
