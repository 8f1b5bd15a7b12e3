/** Applications of `startApp`: their throughput beside other products, their pauses, and what they cost when idle. */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { compiledFolder } from "../harness/child-process.js";
import { measureCommit, measureHeap } from "./backlog.js";
import { measureCheckpoints } from "./checkpoints.js";
import { measureDeploy, measureStall } from "./disruptions.js";
import { guarded, reportFailure } from "./failures.js";
import { measureFirstEnqueue } from "./first-enqueue.js";
import type { Stage } from "./fleet.js";
import { measureIdle } from "./idle.js";
import { measureImport } from "./import-cost.js";
import { FAILURES, measureRecovery } from "./recovery.js";
import { measureRestart } from "./restart.js";
import { measureRivals } from "./rivals.js";
import { startServer } from "./server.js";
import { measureAlias, measureHandover, measureIdleSingletons, measureTakeover } from "./singletons.js";
import { measureBareStart, measureStart } from "./start.js";
import { measureSingleTask, measureStatements, measureTaskCost } from "./task-cost.js";
import { measureBytes } from "./traffic.js";
import { measureTransport } from "./transports.js";
import { measureYear } from "./year.js";

type Part = (stage: Stage, measure: Measure) => Promise<void>;

const TRANSPORTS = ["PostgreSQL", "NATS"] as const;
const SET_UPS = [...TRANSPORTS, "JetStream"] as const;
const VICTIMS = ["root", "standby"] as const;
const REPLICAS = { smoke: [2], short: [2, 5], long: [2, 5, 10] };

/**
 * A part whose subjects start their own replicas. A short run measures each of them once. Starts are expensive, so a
 * smoke run of all parts measures only the first subject of each.
 */
function once(subjectsOf: (stage: Stage) => readonly Subject[]): Part {
  return (stage, measure) => {
    const count = stage.isSmoke && stage.part === undefined ? 1 : Infinity;
    return measure(subjectsOf(stage).slice(0, count), { isSlow: true });
  };
}

/** A part that measures only `startApp`. */
function alone(take: (stage: Stage) => Promise<readonly Reading[]>): Part {
  return once((stage) => [guarded("startApp", () => take(stage))]);
}

/** Subjects that mostly wait. Measuring one of them starts all. */
function atOnce(subjects: readonly Subject[]): Subject[] {
  const started = new Map<Subject, ReturnType<Subject["measure"]>>();
  return subjects.map((subject) => ({
    variant: subject.variant,
    measure: async () => {
      if (started.size === 0) for (const each of subjects) started.set(each, each.measure());
      const readings = await started.get(subject);
      started.delete(subject);
      return readings ?? [];
    },
  }));
}

/** The peers come first, because a short run repeats nothing after its first two minutes. */
const PARTS: Readonly<Record<string, Part>> = {
  peers: measureRivals,
  checkpoints: measureCheckpoints,
  tasks: measureTaskCost,
  single: measureSingleTask,
  statements: measureStatements,
  bytes: once((stage) => [3, 16].map((count) => guarded(`${count} replicas`, () => measureBytes(stage, count)))),
  commit: alone(measureCommit),
  transports: once((stage) =>
    REPLICAS[stage.length].flatMap((replicas) =>
      TRANSPORTS.map((transport) => guarded(transport, () => measureTransport(stage, transport, replicas))),
    ),
  ),
  deploy: once((stage) => SET_UPS.map((setUp) => guarded(setUp, () => measureDeploy(stage, setUp)))),
  kill: once((stage) =>
    Object.entries(FAILURES).map(([name, failure]) => guarded(name, () => measureRecovery(stage, failure))),
  ),
  stall: once((stage) => VICTIMS.map((role) => guarded(`${role} stalled`, () => measureStall(stage, role)))),
  idle: alone(measureIdle),
  singletons: once((stage) => [
    ...VICTIMS.map((role) => guarded(`singleton on ${role}`, () => measureHandover(stage, role))),
    ...TRANSPORTS.map((transport) => guarded(`singleton over ${transport}`, () => measureAlias(stage, transport))),
    ...atOnce([
      guarded("20 singletons", () => measureIdleSingletons(stage)),
      ...VICTIMS.map((role) => guarded(`singleton on ${role}`, () => measureTakeover(stage, role))),
    ]),
  ]),
  import: measureImport,
  start: once((stage) => [
    guarded("folder", () => measureStart(stage, "folder")),
    guarded("startApp", () => measureStart(stage, "PostgreSQL")),
    guarded("bare Node", () => measureBareStart(stage)),
  ]),
  restart: once((stage) => [guarded("folder", () => measureRestart(stage))]),
  year: once((stage) => [guarded("testApp", () => measureYear(stage))]),
  enqueue: once((stage) => [
    guarded("connectApp", () => measureFirstEnqueue(stage, "connectApp")),
    ...(stage.peers ? [guarded("pg-boss", () => measureFirstEnqueue(stage, "pg-boss"))] : []),
  ]),
  // Last, so that the vacuum of its tables disturbs no other part.
  heap: alone(measureHeap),
};

export const app: Bench = {
  name: "app",
  question: "What do replicas of startApp achieve on PostgreSQL alone, and when do they need NATS?",
  runs: 5,
  warmUps: 1,
  long: { runs: 5 },
  smokeOperations: 2,
  baseline: null,
  comparedWith: {
    PostgreSQL: "NATS",
    connectApp: "pg-boss",
    "16 replicas": "3 replicas",
  },
  parts: Object.keys(PARTS),
  goals: {
    "startApp, workflow steps": { is: ">=", limit: 6.2, against: "DBOS" },
    "startApp, tasks in bulk": { is: ">=", limit: 0.6, against: "pg-boss" },
  },
  notes: [
    "Each replica is a process that hosts actors, task handlers and workflows, and makes its share of the calls. The variant NATS also stores in PostgreSQL. PostgreSQL has its default settings, fsync included, except for max_connections: ten busy replicas can open more than 100.",
    "Workflow runs have ten empty steps in a row, and 100 are in flight. DBOS runs them directly, without a queue. For tasks in bulk, two processes each enqueue 10,000 empty tasks in batches of 1,000 while they work, and the time ends when the last completion is stored. With ids, the caller gives each task a random UUID, which the root must look up.",
    "A replica calls create for each task, up to 1,000 at once. A peer gets these jobs in one call. Its variant per job gets one call for each (send or addJob), has the same workers, and runs at most 2,000 jobs in a measurement. pg-boss keeps finished jobs, as a replica does, and Graphile Worker deletes them.",
    "A relay counts the statements per task, and the bytes in both directions, during one load after a warm-up and for a second afterwards. The counts include idle work, and the polls that find the end of the load.",
    "For checkpoints, one task stores 1,000 small results in a row, or 100 of random text, and one DBOS workflow does the same with runStep. Time and WAL count from the creation to the result. Statements are the mean of 300 checkpoints, rounded to a whole number, because the count includes idle work. A resume is the median time in which seven attempts pass their stored checkpoints.",
    "For the heap, SQL writes a million tasks into the inbox of one replica without workers, which moves them to the backlog.",
    "For tasks in bulk, a replica has 100 slots and a prefetch of 400, except in the variant with default options. pg-boss has two workers in each process, with batches of 1,000, notifications and burst mode. Graphile Worker has a concurrency of 24, a local queue of 500 and batched completions. Its table then has no autovacuum, because statistics of the empty table slow its batches.",
    "CPU per task is that of two processes, which both enqueue and work, and of a PostgreSQL server that nothing else uses. Each variant runs alone, for a warm-up and five measurements. One task at a time means an empty task every 50 ms, so its figure includes the idle work in between; its warm-up is 4,000 single tasks in quick succession. The other loads are enqueued at once: 500 tasks for 10 slots in each process, 2,000 for 100 slots, 1,000 with 10 kB of random text, and 10,000 in bulk.",
    "For CPU per task, Graphile Worker has no batching, which is its default, a concurrency equal to our slots, and a pool of 25. For 10 kB inputs, our replicas and pg-boss have the settings of tasks in bulk. All other rows use the defaults of startApp.",
    "The CPU time of the import counts from the start of the process. Commits come at random times, up to 500 ms after the last task, and the wait counts from sending COMMIT.",
    "For the bytes from the database, the replicas take turns to create a task with 10 kB of random text every 50 ms, and all of them have its handler. A relay counts all that the server sends during 300 tasks, after a warm-up of 150.",
    "The transports are compared with 250 calls in flight in all, and a task's caller waits for its result. All replicas share the machine's cores, so more replicas add cost and no capacity.",
    "In the deploy, each of three replicas makes 25 events, 12.5 tasks and 1.25 workflow runs a second. The old replicas first warm up for 2 s, and the new ones do not. A wait lasts until the event's answer, the task's result or the run's end. The replicas, the starting one and the servers share the machine's cores, so loading a new process alone delays calls.",
    "A killed replica has a process namespace of its own, as in a container, unless it is killed beside a replica. The pooler is PgBouncer in transaction mode. After a kill, events have resumed when the slowest event is answered. New tasks have resumed when tasks complete again; one that was given to the dead replica waits for its lease, as an interrupted task does. Each kill is one sample, which depends on when the last heartbeat was. A stall lasts 5 s.",
    "Three idle replicas with three actor kinds are measured for 15 s, from 65 s after the start, on a server of their own. Statements and connections are those of the busiest replica; pg_stat_statements counts the statements, NOTIFY included. CPU is a third of the time of the replicas and the server together.",
    "A singleton moves among three replicas with the default failoverMs of 10 s, and each move is one sample. Its calls come from a replica that is neither its own nor the root, with 50 in flight. For the idle statements, all three replicas declare the 20 singletons.",
    "For the first enqueue, a new process stores one job in a prepared database. Its CPU time counts from the start of the process, so it includes Node.js and the loading of modules. pg-boss runs without migration, supervision and schedules. A relay counts the connections and the statements of one further process.",
  ],
  stage: stageParts,
};

async function stageParts(options: BenchOptions, measure: Measure): Promise<void> {
  compiledFolder(); // so that no measurement includes the compilation
  await using postgres = await startServer();
  await using nats = await startNatsServer({ jetstream: true });
  const { connectionString } = postgres;
  const isSmoke = options.length === "smoke";
  const stage: Stage = { ...options, isSmoke, postgres, connectionString, natsUrl: nats.url };
  for (const [name, part] of Object.entries(PARTS)) {
    if (options.part !== undefined && options.part !== name) continue;
    const startedMs = performance.now();
    await part(stage, measure).catch((error: unknown) => reportFailure(name, error));
    console.error(`app: the part ${name} took ${Math.round((performance.now() - startedMs) / 1_000)} s`);
  }
}
