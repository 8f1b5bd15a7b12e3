/** One replica of `startApp`, and what the benchmark can ask of it. It has a worker only during a measurement. */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { operation, startApp, task } from "fractal-tree/app";
import { Client } from "pg";
import { cpuMicros } from "../actors/load.js";
import { heapBytes } from "../harness/heap.js";
import { Counter } from "./counter.js";

export interface ReplicaSettings {
  /** Of the application and of its schema. */
  readonly name: string;
  readonly storage: string;
  readonly windowSize: number;
}

export type Replica = Awaited<ReturnType<typeof openReplica>>;

/** When a task started, and how many others had started by then. */
interface Start {
  readonly ms: number;
  readonly tasks: number;
}

const job = task("job", operation<{ n: number }, void>());
/** The input of the task whose start is timed. */
const TIMED = { n: -1 };
const BATCH = 1_000;
const POLL_MS = 50;
/** Longer than the root's polls of the inbox are apart, so that commits fall anywhere between two. */
const PAUSE_MAX_MS = 500;

export async function openReplica({ name, storage, windowSize }: ReplicaSettings) {
  const app = await startApp({
    name,
    schema: name,
    storage,
    logger: { debug: () => {}, info: () => {}, warn: () => {}, error: (_, message) => console.error(message) },
    parts: { backlog: { windowSize } },
  });
  const client = new Client({ connectionString: storage });
  await client.connect();
  const started = new Counter();
  let onTimed: ((start: Start) => void) | undefined;
  const timedStart = (): Promise<Start> => new Promise((resolve) => (onTimed = resolve));
  const handlers = job.handler(({ input }) => {
    if (input.n === TIMED.n) onTimed?.({ ms: performance.now(), tasks: started.count });
    else started.add();
  });
  const startWorker = (options = {}) => app.tasks.work(handlers, { slots: 10, finishOnStop: true, ...options });
  const tuned = { slots: Math.ceil(windowSize / 10), prefetch: Math.ceil(windowSize * 0.4) };

  return {
    cpuMicros: async () => cpuMicros(),
    heapBytes: async () => heapBytes(),
    waiting: async () => (await app.tasks.stats()).backlog ?? 0,
    enqueue: async (count: number): Promise<void> => {
      for (let rest = count; rest > 0; rest -= BATCH)
        await Promise.all(Array.from({ length: Math.min(rest, BATCH) }, (_, n) => app.tasks.create(job, { n })));
    },
    /** Runs this many tasks, and the few that the worker has begun by then. */
    work: async (count: number): Promise<void> => {
      const done = started.next(count);
      await using _ = await startWorker(tuned);
      await done;
    },
    /** Creates one task in a transaction, and copies its row. The root must read the rows, because it counts them. */
    fill: async (count: number): Promise<void> => {
      const inbox = `${name}.task_inbox`;
      await client.query("begin");
      await app.tasks.create(job, { n: 0 }, { transaction: client });
      await client.query(
        `insert into ${inbox} (id, task)
         select convert_to(gen_random_uuid()::text, 'utf8'), task from ${inbox}, generate_series(2, $1::int)`,
        [count],
      );
      await client.query("commit");
      while ((await client.query(`select from ${inbox} order by number desc limit 1`)).rowCount !== 0)
        await sleep(POLL_MS);
      await client.query(`vacuum ${inbox}`);
    },
    /** Returns how long a new tenant's task waits while the backlog is being run, and how many tasks start before it. */
    timeNewTenant: async (): Promise<Start> => {
      const busy = started.next(Math.ceil(windowSize / 3));
      await using _ = await startWorker();
      await busy;
      const [start, calledMs, before] = [timedStart(), performance.now(), started.count];
      await app.tasks.create(job, TIMED, { fairKey: randomUUID() });
      const { ms, tasks } = await start;
      return { ms: ms - calledMs, tasks: tasks - before };
    },
    /** Returns the milliseconds from a commit to the start of its task. */
    timeCommit: async (): Promise<number> => {
      await using _ = await startWorker();
      await sleep(Math.random() * PAUSE_MAX_MS);
      await client.query("begin");
      await app.tasks.create(job, TIMED, { transaction: client });
      const [start, committedMs] = [timedStart(), performance.now()];
      await client.query("commit");
      return (await start).ms - committedMs;
    },
    stop: async (): Promise<void> => {
      await Promise.all([app.stop(), client.end()]);
    },
  };
}
