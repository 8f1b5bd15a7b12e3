/** The CPU time that Node and PostgreSQL spend to enqueue and run a task. */
import type { Postgres } from "../../test/support/servers/postgres.js";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import { forkRemote, type Remote } from "../app/remote.js";
import { serverCpuMicros } from "../app/server.js";
import type { Measure, Reading } from "../harness/bench.js";
import { installPeers } from "../peers/moleculer.js";
import type { Stage } from "./stage.js";

/** A process that produces and runs tasks. No task completes outside `work`. */
export interface Queue {
  cpuMicros(): Promise<number>;
  enqueue(count: number): Promise<void>;
  work(count: number): Promise<void>;
}

export const BATCHED = "Graphile Worker with batching";
const UNBATCHED = "Graphile Worker without batching";

const GRAPHILE = new URL("graphile-process.ts", import.meta.url);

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
  const [serverBefore, nodeBefore] = [serverCpuMicros(postgres), await queue.cpuMicros()];
  await queue.enqueue(count);
  await queue.work(count);
  const node = (await queue.cpuMicros()) - nodeBefore;
  const server = serverCpuMicros(postgres) - serverBefore;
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
