/** pg-boss and Graphile Worker as peers, tuned for throughput. Their types are not there until they are installed. */
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";
import { requirePeer } from "./moleculer.js";

export interface JobInput {
  readonly n: number;
  /** How long the handler waits. The handler of pg-boss, which gets whole batches, never waits. */
  readonly waitMs?: number;
  readonly text?: string;
}

async function runJob({ waitMs }: JobInput): Promise<void> {
  if (waitMs !== undefined) await sleep(waitMs);
}

/** A producer and a worker. */
export interface JobQueue {
  enqueue(inputs: readonly JobInput[]): Promise<unknown>;
  /** Makes one call for each job, all at once. Without it, `enqueue` does so. */
  enqueueEach?(inputs: readonly JobInput[]): Promise<unknown>;
  /** Resolves when the job that this process enqueued last has ended. */
  lastEnded?(): Promise<void>;
  /** Whether the completion of every job is stored. */
  isEmpty(): Promise<boolean>;
}

export interface Boss {
  start(): Promise<unknown>;
  createQueue(name: string, options: object): Promise<void>;
  insert(name: string, jobs: readonly object[]): Promise<unknown>;
  send(name: string, data: object): Promise<unknown>;
  work(
    name: string,
    options: object,
    handler: (jobs: readonly { readonly data: JobInput }[]) => Promise<void>,
  ): Promise<unknown>;
}

/** Workers take large batches, are woken by notifications, and do not pause while their batches are full. */
export async function openPgBossQueue(connectionString: string): Promise<JobQueue> {
  const { PgBoss } = requirePeer("pg-boss") as { readonly PgBoss: new (options: object) => Boss };
  const boss = new PgBoss({ connectionString, schedule: false, useListenNotify: true });
  await boss.start();
  await boss.createQueue("jobs", { notify: true });
  const polling = { pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5, burstWhenBatchFull: true };
  await boss.work("jobs", { batchSize: 1_000, localConcurrency: 2, ...polling }, async () => {});
  return {
    enqueue: (inputs) =>
      boss.insert(
        "jobs",
        inputs.map((data) => ({ data })),
      ),
    enqueueEach: (inputs) => Promise.all(inputs.map((data) => boss.send("jobs", data))),
    isEmpty: lacksRows(connectionString, "pgboss.job where name = 'jobs' and state < 'completed'"),
  };
}

interface GraphileUtils {
  addJob(identifier: string, payload: object): Promise<unknown>;
  addJobs(jobs: readonly object[]): Promise<unknown>;
}

export interface Graphile {
  readonly Logger: new (factory: () => () => void) => object;
  run(options: object): Promise<Pick<GraphileUtils, "addJob">>;
  makeWorkerUtils(options: object): Promise<GraphileUtils>;
}

export interface GraphileSettings {
  /** Jobs are fetched into a local queue and completed in batches. @default true */
  readonly batches?: boolean;
  /** @default 24 */
  readonly concurrency?: number;
  readonly job?: (input: JobInput) => Promise<void>;
}

/** Nothing is logged. */
export async function openGraphileQueue(
  connectionString: string,
  { batches = true, concurrency = 24, job = runJob }: GraphileSettings,
): Promise<JobQueue> {
  const graphile = requirePeer("graphile-worker") as Graphile;
  const shared = { connectionString, logger: new graphile.Logger(() => () => {}) };
  const batching = { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };
  const preset = { worker: { concurrentJobs: concurrency, maxPoolSize: 25, ...(batches && batching) } };
  await graphile.run({ ...shared, preset, noHandleSignals: true, taskList: { job } });
  const utils = await graphile.makeWorkerUtils(shared);
  if (batches) await stopAutovacuum(connectionString);
  return {
    enqueue: (inputs) => utils.addJobs(inputs.map((payload) => ({ identifier: "job", payload }))),
    enqueueEach: (inputs) => Promise.all(inputs.map((payload) => utils.addJob("job", payload))),
    isEmpty: lacksRows(connectionString, "graphile_worker._private_jobs"),
  };
}

/** The table is empty between its turns. With statistics from such a time, batches are twenty times slower. */
async function stopAutovacuum(connectionString: string): Promise<void> {
  const pool = new Pool({ connectionString, max: 1 });
  await pool.query("alter table graphile_worker._private_jobs set (autovacuum_enabled = false)");
  await pool.end();
}

function lacksRows(connectionString: string, from: string): () => Promise<boolean> {
  const pool = new Pool({ connectionString, max: 1 });
  return async () => (await pool.query(`select from ${from} limit 1`)).rowCount === 0;
}
