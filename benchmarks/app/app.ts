/** Applications of `startApp`: their throughput beside other products, their pauses, and what they cost when idle. */
import { startNatsServer } from "../../test/support/nats-server.js";
import { findPostgres, type Postgres, startPostgres } from "../../test/support/postgres.js";
import { queryOnce } from "../../test/support/postgres-replica.js";
import type { Bench, BenchOptions, Goal, Measure, Subject } from "../bench.js";
import { measureDeploy, measureKill, measureStall } from "./disruptions.js";
import { guarded, reportFailure } from "./failures.js";
import { measureFirstEnqueue } from "./first-enqueue.js";
import type { Stage } from "./fleet.js";
import { measureIdle } from "./idle.js";
import { measureRivals } from "./rivals.js";
import { measureBareStart, measureStart } from "./start.js";
import { measureTransport } from "./transports.js";
import { measureYear } from "./year.js";

type Part = (stage: Stage, measure: Measure) => Promise<void>;

const TRANSPORTS = ["PostgreSQL", "NATS"] as const;
const SET_UPS = [...TRANSPORTS, "JetStream"] as const;
const VICTIMS = ["root", "standby"] as const;
const STORAGES = ["folder", "PostgreSQL"] as const;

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

/** The peers come first, because a short run repeats nothing after its first two minutes. */
const PARTS: Readonly<Record<string, Part>> = {
  peers: measureRivals,
  transports: once((stage) =>
    (stage.isSmoke ? [2] : [2, 5, 10]).flatMap((replicas) =>
      TRANSPORTS.map((transport) => guarded(transport, () => measureTransport(stage, transport, replicas))),
    ),
  ),
  deploy: once((stage) => SET_UPS.map((setUp) => guarded(setUp, () => measureDeploy(stage, setUp)))),
  kill: once((stage) => VICTIMS.map((role) => guarded(`${role} killed`, () => measureKill(stage, role)))),
  stall: once((stage) => VICTIMS.map((role) => guarded(`${role} stalled`, () => measureStall(stage, role)))),
  idle: once((stage) => [guarded("idle", () => measureIdle(stage))]),
  start: once((stage) => [
    ...STORAGES.map((storage) => guarded(storage, () => measureStart(stage, storage))),
    guarded("bare Node", () => measureBareStart(stage)),
  ]),
  year: once((stage) => [guarded("testApp", () => measureYear(stage))]),
  enqueue: once((stage) => [
    guarded("connectApp", () => measureFirstEnqueue(stage, "connectApp")),
    ...(stage.peers ? [guarded("pg-boss", () => measureFirstEnqueue(stage, "pg-boss"))] : []),
  ]),
};

const atMost = (limit: number): Goal => ({ of: "value", is: "<=", limit });
const times = (limit: number, against: string): Goal => ({ of: "ratio", is: ">=", limit, against });

function limitsOf(variants: readonly string[], limits: Readonly<Record<string, number>>): Record<string, Goal> {
  const entries = Object.entries(limits);
  return Object.fromEntries(
    variants.flatMap((variant) => entries.map(([name, limit]) => [`${variant}, ${name}`, atMost(limit)])),
  );
}

export const app: Bench = {
  name: "app",
  question: "What do replicas of startApp achieve on PostgreSQL alone, and when do they need NATS?",
  runs: 3,
  warmUps: 1,
  long: { runs: 3 },
  smokeOperations: 2,
  baseline: null,
  comparedWith: { PostgreSQL: "NATS", startApp: "Graphile Worker", connectApp: "pg-boss" },
  parts: Object.keys(PARTS),
  goals: {
    "startApp, workflow steps": times(4, "DBOS"),
    "startApp, tasks in bulk": times(1, "pg-boss"),
    "PostgreSQL, 2 replicas, actor events": { of: "ratio", is: ">=", limit: 0.6 },
    ...limitsOf(SET_UPS, { "deploy, failed calls": 0, "deploy, longest wait": 1 }),
    ...limitsOf(["root killed", "standby killed"], {
      "events resume": 8,
      "new tasks resume": 8,
      "interrupted task runs again": 20,
    }),
    ...limitsOf(["root stalled", "standby stalled"], { "shards moved": 0, "tasks interrupted": 0 }),
    ...limitsOf(["idle"], { statements: 30, CPU: 1, connections: 8 }),
    ...limitsOf(["testApp"], { "a year of 10 subscriptions": 5 }),
    ...limitsOf(STORAGES, { "first answer, beyond bare Node": 1_000 }),
    "connectApp, first enqueue, CPU": { of: "ratio", is: "<=", limit: 1.5 },
    ...limitsOf(["connectApp"], { "first enqueue, connections": 1, "first enqueue, statements": 4 }),
  },
  chart: ["workflow steps", "tasks in bulk", "2 replicas, actor events", "2 replicas, tasks"],
  notes: [
    "Each replica is a process that hosts actors, task handlers and workflows, and makes its share of the calls. The variant NATS also stores in PostgreSQL. PostgreSQL has its default settings, fsync included, except for max_connections: ten busy replicas can open more than 100.",
    "Workflow runs have ten empty steps in a row, and 100 are in flight. DBOS runs them directly, without a queue. For tasks in bulk, two processes each enqueue 10,000 empty tasks in batches of 1,000 while they work, and the time ends when the last completion is stored.",
    "For tasks in bulk, a replica has 100 slots and a prefetch of 400. pg-boss has two workers in each process, with batches of 1,000, notifications and burst mode. Graphile Worker has a concurrency of 24, a local queue of 500 and batched completions. All other rows use the defaults of startApp.",
    "The transports are compared with 250 calls in flight in all, and a task's caller waits for its result. All replicas share the machine's cores, so more replicas add cost and no capacity.",
    "In the deploy, each of three replicas makes 100 events, 50 tasks and 5 workflow runs a second. A wait lasts until the event's answer, the task's result or the run's end. The replicas, the starting one and the servers share the machine's cores, so loading a new process alone delays calls.",
    "After a kill, events have resumed when the slowest event is answered. New tasks have resumed when tasks complete again; one that was given to the dead replica waits for its lease, as an interrupted task does. A stall lasts 5 s.",
    "The idle rows are those of the most expensive of three replicas with three actor kinds. They are measured for 20 s, from 35 s after the start: until then V8 still collects the garbage of the start. pg_stat_statements counts the statements, NOTIFY included. Bare pg is a process that only sends 17 empty statements a second.",
    "For the first enqueue, a new process stores one job in a prepared database. Its CPU time counts from the start of the process, so it includes Node.js and the loading of modules. pg-boss runs without migration, supervision and schedules. A relay counts the connections and the statements of one further process.",
  ],
  stage: stageParts,
};

async function stageParts(options: BenchOptions, measure: Measure): Promise<void> {
  await using postgres = await startPostgres(await findPostgres());
  await configure(postgres);
  await using nats = await startNatsServer({ jetstream: true });
  const { connectionString } = postgres;
  const stage = { ...options, isSmoke: options.length === "smoke", connectionString, natsUrl: nats.url };
  for (const [name, part] of Object.entries(PARTS)) {
    if (options.part !== undefined && options.part !== name) continue;
    const startedMs = performance.now();
    await part(stage, measure).catch((error: unknown) => reportFailure(name, error));
    console.error(`app: the part ${name} took ${Math.round((performance.now() - startedMs) / 1_000)} s`);
  }
}

/** Statements are counted only for the roles of the idle replicas. */
export async function configure(postgres: Postgres): Promise<void> {
  await queryOnce(postgres, "alter system set max_connections = 300");
  await queryOnce(postgres, "alter system set shared_preload_libraries = 'pg_stat_statements'");
  await queryOnce(postgres, "alter role test set pg_stat_statements.track = 'none'");
  await postgres.restart(0);
}
