/** The task backlog in PostgreSQL: what a task costs, and what changes when millions wait. */
import { startServer } from "../app/server.js";
import type { Bench, BenchOptions, Measure } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import { BATCHED, measureCost } from "./cost.js";
import { LARGE, measureDepth, measureFairness, SMALL } from "./depth.js";
import { FEW_KEPT, MANY_KEPT, measureKept } from "./kept.js";
import { measureRecords } from "./records.js";
import { FEW_RETRIES, MANY_RETRIES, measureRetries } from "./retries.js";
import { Stage } from "./stage.js";

const COMMITS = { smoke: 1, short: 31, long: 201 };

/** The parts that fill a backlog come last, so that its vacuum and checkpoints disturb no other. */
const PARTS: Readonly<Record<string, (stage: Stage, measure: Measure) => Promise<void>>> = {
  cost: measureCost,
  commit: measureCommit,
  records: measureRecords,
  kept: measureKept,
  retries: measureRetries,
  depth: measureDepth,
  fairness: measureFairness,
};

export const backlog: Bench = {
  name: "backlog",
  question: "What does a task cost that waits in PostgreSQL, and does the length of the queue matter?",
  runs: 3,
  warmUps: 1,
  long: { runs: 5 },
  smokeOperations: 20,
  baseline: null,
  comparedWith: {
    startApp: BATCHED,
    [LARGE]: SMALL,
    [MANY_KEPT]: FEW_KEPT,
    [MANY_RETRIES]: FEW_RETRIES,
  },
  parts: Object.keys(PARTS),
  notes: [
    "CPU per task is that of one Node process and of all PostgreSQL's processes, to enqueue 20,000 empty tasks in batches of 1,000 and then run them. No task completes before all are enqueued, so all but a window pass through the backlog. PostgreSQL has its default settings, fsync included, except for max_connections.",
    "The replica has 100 slots and a prefetch of 400. Graphile Worker has a concurrency of 24. With batching it has a local queue of 500 and batched completions; without, which is its default, it runs a quarter as many tasks.",
    "The small backlog has 100,000 tasks. The large one has a million, or ten million in a long run; the rows named waiting give the counts. SQL writes these tasks into the inbox, and the root moves them to the backlog.",
    "A failover lasts from kill -9 of the root until a standby has run 4,000 tasks, which it can only do by reading the backlog.",
    "The second tenant's task is created while a worker with the default settings runs the large backlog. Both of its rows count from the call of create, and each sample has a new fair key.",
    "Few kept tasks are 10,000 that have run. Many are a million: 10,000 that have run, and copies of their records that SQL has written while the application was stopped. A cold start lasts from the start of a process until it has run a new task. That process then calls stats() 101 times to warm up and 101 times for the median, and its heap is measured last.",
    "The lookup by id and the count of the last minute's 10,000 tasks use the view tasks. The rare type has 20 tasks, which list() reads.",
    "Few retries are 10,000 tasks that have failed once and wait an hour. Many are 500,000: 10,000 that have failed, and copies of one of their rows, which SQL writes into the inbox and the root moves to the backlog.",
    "Commits come at random times, and the wait counts from sending COMMIT.",
  ],
  stage: stageParts,
};

async function stageParts(options: BenchOptions, measure: Measure): Promise<void> {
  await using postgres = await startServer();
  await using stage = new Stage(options, postgres);
  for (const [name, part] of Object.entries(PARTS)) {
    if (options.part !== undefined && options.part !== name) continue;
    const startedMs = performance.now();
    await part(stage, measure).catch((error: unknown) => {
      console.error(`backlog: ${name} failed:`, error);
      process.exitCode = 1;
    });
    console.error(`backlog: the part ${name} took ${Math.round((performance.now() - startedMs) / 1_000)} s`);
  }
}

async function measureCommit(stage: Stage, measure: Measure): Promise<void> {
  const { options } = stage;
  const commits = async () => {
    await using replica = await stage.startReplica("commits");
    const waits: number[] = [];
    while (waits.length < COMMITS[options.length]) waits.push(await replica.timeCommit());
    return [
      { case: "commit to handler, p50", unit: "ms", value: median(waits) },
      { case: "commit to handler, worst", unit: "ms", value: Math.max(...waits) },
    ];
  };
  await measure([{ variant: "", measure: commits }], { isSlow: true });
}
