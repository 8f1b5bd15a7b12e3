/** The CPU time that Node and PostgreSQL spend to enqueue and run a task. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Postgres } from "../../test/support/postgres.js";
import { queryOnce } from "../../test/support/postgres-replica.js";
import { forkRemote, type Remote } from "../app/remote.js";
import type { Measure, Reading } from "../bench.js";
import { installPeers } from "../peers/moleculer.js";
import type { Stage } from "./stage.js";

/** A process that produces and runs tasks. No task completes outside `work`. */
export interface Queue {
  cpuMicros(): Promise<number>;
  enqueue(count: number): Promise<void>;
  work(count: number): Promise<void>;
}

export const BATCHED = "Graphile Worker with batching";
export const UNBATCHED = "Graphile Worker without batching";

const GRAPHILE = new URL("graphile-process.ts", import.meta.url);
/** Linux reports CPU time in hundredths of a second. */
const TICK_MICROS = 10_000;

export async function measureCost(stage: Stage, measure: Measure): Promise<void> {
  const { postgres, tasks, options } = stage;
  const subject = (variant: string, queue: Queue, count: number) => ({
    variant,
    measure: () => costOf(postgres, queue, count),
  });
  await using replica = await stage.startReplica("cost");
  const ours = subject("startApp", replica, tasks);
  if (!options.peers) return await measure([ours]);
  await installPeers();
  await using batched = await startGraphile(postgres, true);
  await using unbatched = await startGraphile(postgres, false);
  await measure([ours, subject(BATCHED, batched, tasks), subject(UNBATCHED, unbatched, Math.ceil(tasks / 4))]);
}

export async function costOf(postgres: Postgres, queue: Queue, count: number): Promise<readonly Reading[]> {
  const [serverBefore, nodeBefore] = [await serverCpuMicros(postgres), await queue.cpuMicros()];
  await queue.enqueue(count);
  await queue.work(count);
  const node = (await queue.cpuMicros()) - nodeBefore;
  const server = (await serverCpuMicros(postgres)) - serverBefore;
  return [
    { case: "CPU per task", unit: "µs", value: (node + server) / count },
    { case: "CPU per task in PostgreSQL", unit: "µs", value: server / count },
  ];
}

/** Each has a database of its own, so that neither takes the other's jobs. */
async function startGraphile(postgres: Postgres, batches: boolean): Promise<Remote<Queue>> {
  const database = batches ? "batched" : "unbatched";
  await queryOnce(postgres, `create database ${database}`);
  const connectionString = Object.assign(new URL(postgres.connectionString), { pathname: database }).href;
  return await forkRemote<Queue>(GRAPHILE, { connectionString, batches });
}

/** The time of a process that has ended is part of the postmaster's. It needs Linux. */
async function serverCpuMicros(postgres: Postgres): Promise<number> {
  const postmaster = Number.parseInt(await readFile(join(postgres.folder, "data/postmaster.pid"), "utf8"), 10);
  const others = "select pid from pg_stat_activity where pid <> pg_backend_pid()";
  const children = await queryOnce<{ pid: number }>(postgres, others);
  const ticks = await Promise.all([ticksOf(postmaster), ...children.map(({ pid }) => ticksOf(pid).catch(() => 0))]);
  return sum(ticks) * TICK_MICROS;
}

/** User and system time, of the process and of its children that have ended. */
async function ticksOf(pid: number): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return sum(fields.slice(11, 15).map(Number));
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
