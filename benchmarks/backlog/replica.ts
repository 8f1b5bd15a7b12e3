/** One replica of `startApp`, and what the benchmark can ask of it. It has a worker only during a measurement. */
import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { operation, startApp, task } from "fractal-tree/app";
import { Client } from "pg";
import { cpuMicros } from "../actors/load.js";
import { heapBytes } from "../harness/heap.js";
import { median } from "../harness/rows.js";
import { Counter } from "./counter.js";

export interface ReplicaSettings {
  /** Of the application and of its schema. */
  readonly name: string;
  readonly storage: string;
  /** @default that of `startApp`, with workers as for 1,000 */
  readonly windowSize?: number;
  /** Ended tasks are kept for a week, however many they are. */
  readonly keepsTasks?: boolean;
}

export type Replica = Awaited<ReturnType<typeof openReplica>>;

/** When a task started, and how many others had started by then. */
interface Start {
  readonly ms: number;
  readonly tasks: number;
}

export const RETRY_DELAY_MS = 3_600_000;

const job = task("job", operation<{ n: number }, void>());
const failing = task("failing", operation<{ n: number }, void>(), {
  retry: { maxAttempts: 2, initialDelayMs: RETRY_DELAY_MS },
});
const FAILURE = "the service is down";
const WEEK = { endedMs: 7 * 86_400_000, endedMax: Number.MAX_SAFE_INTEGER };
/** The input of the task whose start is timed. */
const TIMED = { n: -1 };
const BATCH = 1_000;
const POLL_MS = 50;
/** Longer than the root's polls of the inbox are apart, so that commits fall anywhere between two. */
const PAUSE_MAX_MS = 500;
/** Its multiples spread evenly. With random pauses, the median of 31 commits varies by about a sixth. */
const GOLDEN_RATIO = 0.618_034;
const WAL_BYTES = "pg_current_wal_insert_lsn() - '0/0'";

async function medianMs(calls: number, call: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < calls) {
    const calledMs = performance.now();
    await call();
    times.push(performance.now() - calledMs);
  }
  return median(times);
}

function reportError(message: string): void {
  if (!message.endsWith(FAILURE)) console.error(message);
}

export async function openReplica({ name, storage, keepsTasks = false, ...backlog }: ReplicaSettings) {
  const { windowSize = 1_000 } = backlog;
  const app = await startApp({
    name,
    schema: name,
    storage,
    logger: { debug: () => {}, info: () => {}, warn: () => {}, error: (_, message) => reportError(message) },
    parts: { backlog, ...(keepsTasks && { services: { tasks: WEEK } }) },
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
  const inbox = `${name}.task_inbox`;
  const enqueue = async (count: number, type: typeof job | typeof failing = job): Promise<void> => {
    for (let rest = count; rest > 0; rest -= BATCH)
      await Promise.all(Array.from({ length: Math.min(rest, BATCH) }, (_, n) => app.tasks.create(type, { n })));
  };
  const insertCopies = (count: number, rows: string): Promise<unknown> =>
    client.query(
      `insert into ${inbox} (id, task) select convert_to(gen_random_uuid()::text, 'utf8'), task
       from (select task from ${rows} limit 1) original, generate_series(1, $1::int)`,
      [count],
    );
  const untilInboxIsRead = async (): Promise<void> => {
    while ((await client.query(`select from ${inbox} order by number desc limit 1`)).rowCount !== 0)
      await sleep(POLL_MS);
    await client.query(`vacuum ${inbox}`);
  };
  const numberOf = async (query: string): Promise<number> =>
    Number((await client.query<{ value: string }>(`select (${query}) as value`)).rows[0]?.value);
  let commits = 0;
  let stopped: Promise<unknown> | undefined;

  return {
    cpuMicros: async () => cpuMicros(),
    heapBytes: async () => heapBytes(),
    waiting: async () => (await app.tasks.stats()).backlog ?? 0,
    count: async (state: "completed" | "delayed") => (await app.tasks.stats()).tasks[state],
    timeStats: (calls: number) => medianMs(calls, () => app.tasks.stats()),
    timeList: (calls: number, type: string) => medianMs(calls, () => app.tasks.list({ type, limit: 50 })),
    timeQuery: (calls: number, query: string) => medianMs(calls, () => client.query(query)),
    lastEndMs: () => numberOf(`select max(ended_ms) from ${name}.task_records where state = 'completed'`),
    /** Runs tasks with inputs that do not compress, 20 at a time, from a checkpoint on. Returns the bytes for each. */
    walPerTask: async (count: number, inputBytes: number): Promise<number> => {
      await using _ = await app.tasks.work({ sized: () => {} });
      const run = async (): Promise<unknown> => {
        const input = randomBytes(inputBytes * 0.75).toString("base64");
        return await (
          await app.tasks.create({ type: "sized", input })
        ).result;
      };
      await client.query("checkpoint");
      const before = await numberOf(WAL_BYTES);
      for (let rest = count; rest > 0; rest -= 20) await Promise.all(Array.from({ length: Math.min(rest, 20) }, run));
      await app.tasks.stats(); // writes the last records
      return ((await numberOf(WAL_BYTES)) - before) / count;
    },
    enqueue: (count: number): Promise<void> => enqueue(count),
    /** Creates tasks and fails their first attempts. */
    fail: async (count: number): Promise<void> => {
      const done = started.next(count);
      const fail = failing.handler(() => {
        started.add();
        throw new Error(FAILURE);
      });
      await using _ = await app.tasks.work(fail, { ...tuned, finishOnStop: true });
      await enqueue(count, failing);
      await done;
    },
    /** Runs this many tasks, and the few that the worker has begun by then. */
    work: async (count: number): Promise<void> => {
      const done = started.next(count);
      await using _ = await startWorker(tuned);
      await done;
    },
    /** Creates one task in a transaction, and copies its row. The root must read the rows, because it counts them. */
    fill: async (count: number): Promise<void> => {
      await client.query("begin");
      await app.tasks.create(job, { n: 0 }, { transaction: client });
      await insertCopies(count - 1, inbox);
      await client.query("commit");
      await untilInboxIsRead();
    },
    /** As `fill`, but copies the first of `rows`, which is a table with a condition. */
    copy: async (count: number, rows: string): Promise<void> => {
      await insertCopies(count, rows);
      await untilInboxIsRead();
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
      commits += 1;
      await sleep(((commits * GOLDEN_RATIO) % 1) * PAUSE_MAX_MS);
      await client.query("begin");
      await app.tasks.create(job, TIMED, { transaction: client });
      const [start, committedMs] = [timedStart(), performance.now()];
      await client.query("commit");
      return (await start).ms - committedMs;
    },
    stop: async (): Promise<void> => {
      stopped ??= Promise.all([app.stop(), client.end()]);
      await stopped;
    },
  };
}
