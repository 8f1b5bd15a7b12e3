/** What a task costs two processes and PostgreSQL in CPU time, statements and bytes, at loads that applications have. */
import { setTimeout as sleep } from "node:timers/promises";
import { queryOnce } from "../../test/support/servers/postgres-replica.js";
import type { Measure, Reading, Subject } from "../harness/bench.js";
import { guarded } from "./failures.js";
import { Fleet, type Stage } from "./fleet.js";
import { Peers, type PeerSettings } from "./peers.js";
import { Relay } from "./relay.js";
import { serverCpuMicros, withOwnServer } from "./server.js";
import type { ShopSettings } from "./shop.js";
import {
  enqueueInTurn,
  type Job,
  PER_JOB_TASKS_MAX,
  perJob,
  type RunsJobs,
  TUNED_WORKER,
  untilDrained,
} from "./throughput.js";

const UNBATCHED = "Graphile Worker without batching";

interface Load {
  readonly name: string;
  readonly job: Job;
  /** Of both processes together, in one measurement. */
  readonly tasks: number;
  /** The processes take turns to enqueue one task, with this pause. Without it, they enqueue all tasks at once. */
  readonly pauseMs?: number;
}

/** A load, and the processes that run it. */
interface Group {
  readonly worker: NonNullable<ShopSettings["worker"]>;
  readonly peer: PeerSettings;
  readonly load: Load;
  /** @default the load */
  readonly warmUp?: Load;
}

/** Measures a group's load on processes that have started. */
type Meter = (stage: Stage, pair: readonly RunsJobs[], group: Group) => Promise<readonly Reading[]>;

const WINDOWS = { smoke: 1, short: 5, long: 9 };
/** Within this time, the records of ended tasks are written and a standby has read the log. */
const SETTLE_MS = 1_000;

const TEN_SLOTS: Group = {
  worker: { slots: 10 },
  peer: { peer: "Graphile Worker", batches: false, concurrency: 10 },
  load: { name: "50 ms tasks in 10 slots", job: { waitMs: 50 }, tasks: 500 },
};
const HUNDRED_SLOTS: Group = {
  worker: { slots: 100 },
  peer: { peer: "Graphile Worker", batches: false, concurrency: 100 },
  load: { name: "50 ms tasks in 100 slots", job: { waitMs: 50 }, tasks: 2_000 },
};
const LARGE_INPUTS: Group = {
  worker: TUNED_WORKER,
  peer: { peer: "pg-boss" },
  load: { name: "10 kB inputs", job: { inputBytes: 10_000 }, tasks: 1_000 },
};
const BULK: Group = {
  worker: TUNED_WORKER,
  peer: { peer: "pg-boss" },
  load: { name: "tasks in bulk", job: {}, tasks: 10_000 },
};
/** V8 optimizes the path of a single task only after thousands of them, and a batch takes another path. */
const SINGLE: Group = {
  ...TEN_SLOTS,
  load: { name: "one task at a time", job: {}, tasks: 60, pauseMs: 50 },
  warmUp: { name: "warm-up", job: {}, tasks: 4_000, pauseMs: 2 },
};

/** Only one variant runs at a time, because the server's CPU time would include the polls of the others. */
export async function measureTaskCost(shared: Stage, measure: Measure): Promise<void> {
  await using stage = await withOwnServer(shared);
  const subjects = subjectsOfAll(stage, [TEN_SLOTS, HUNDRED_SLOTS, LARGE_INPUTS, BULK], measureLoad);
  const prefetching: Group = { ...TEN_SLOTS, worker: { slots: 10, prefetch: 10 } };
  if (!stage.isSmoke) subjects.push(guarded("prefetch 10", () => measureOurs(stage, prefetching, measureLoad)));
  await measure(subjects, { isSlow: true });
}

export async function measureSingleTask(shared: Stage, measure: Measure): Promise<void> {
  await using stage = await withOwnServer(shared);
  await measure(subjectsOf(stage, SINGLE, measureLoad), { isSlow: true });
}

/** Apart from the CPU time, because the relay that counts slows the processes. */
export async function measureStatements(stage: Stage, measure: Measure): Promise<void> {
  await using relay = await Relay.start(stage.postgres);
  const relayed: Stage = { ...stage, connectionString: relay.connectionString };
  const meter: Meter = (_, pair, { load }) => trafficOf(stage, pair, load, relay);
  await measure(subjectsOfAll(relayed, [BULK, LARGE_INPUTS, TEN_SLOTS], meter), { isSlow: true });
}

/** A smoke run of all parts measures only the first group. */
function subjectsOfAll(stage: Stage, groups: readonly Group[], meter: Meter): Subject[] {
  const count = stage.isSmoke && stage.part === undefined ? 1 : Infinity;
  return groups.slice(0, count).flatMap((group) => subjectsOf(stage, group, meter));
}

function subjectsOf(stage: Stage, group: Group, meter: Meter): Subject[] {
  const { peer, load } = group;
  const subjects = [guarded("startApp", () => measureOurs(stage, group, meter))];
  if (!stage.peers) return subjects;
  const variant = peer.batches === false ? UNBATCHED : peer.peer;
  subjects.push(guarded(variant, () => measurePeer(stage, group, meter)));
  if (load.pauseMs !== undefined) return subjects;
  const each: Load = { ...load, job: { ...load.job, isPerJob: true }, tasks: Math.min(load.tasks, PER_JOB_TASKS_MAX) };
  return [...subjects, guarded(perJob(variant), () => measurePeer(stage, { ...group, load: each }, meter))];
}

async function measureOurs(stage: Stage, group: Group, meter: Meter): Promise<readonly Reading[]> {
  await using fleet = new Fleet(stage, "PostgreSQL", { worker: group.worker });
  return await meter(stage, await fleet.startMany(stage.isSmoke ? 1 : 2), group);
}

async function measurePeer(stage: Stage, group: Group, meter: Meter): Promise<readonly Reading[]> {
  await using peers = new Peers(stage);
  return await meter(stage, await peers.startPair(group.peer), group);
}

/** The first run is a warm-up, in which the batches grow to their size. */
async function trafficOf(stage: Stage, pair: readonly RunsJobs[], load: Load, relay: Relay): Promise<Reading[]> {
  const settleMs = stage.isSmoke ? 0 : SETTLE_MS;
  await run(stage, pair, load);
  await sleep(settleMs);
  const { statements, bytesFromServer, bytesToServer } = relay;
  const tasks = await run(stage, pair, load);
  await sleep(settleMs);
  const bytes = relay.bytesFromServer - bytesFromServer + (relay.bytesToServer - bytesToServer);
  return [
    { case: `${load.name}, statements per task`, unit: "", value: (relay.statements - statements) / tasks },
    { case: `${load.name}, bytes per task`, unit: "kB", value: bytes / tasks / 1_000 },
  ];
}

/** The checkpoint gives every variant the same full-page writes. */
async function measureLoad(stage: Stage, pair: readonly RunsJobs[], group: Group): Promise<Reading[]> {
  const { load, warmUp = load } = group;
  if (!stage.isSmoke) {
    await queryOnce(stage, "checkpoint");
    await run(stage, pair, warmUp);
    await untilDrained(pair);
  }
  const readings: Reading[] = [];
  for (let left = WINDOWS[stage.length]; left > 0; left--) readings.push(...(await costOf(stage, pair, load)));
  await untilDrained(pair);
  return readings;
}

async function costOf(stage: Stage, pair: readonly RunsJobs[], load: Load): Promise<readonly Reading[]> {
  const nodeCpuMicros = async (): Promise<number> =>
    (await Promise.all(pair.map((each) => each.cpuMicros()))).reduce((sum, micros) => sum + micros, 0);
  const [nodeBefore, serverBefore] = [await nodeCpuMicros(), serverCpuMicros(stage.postgres)];
  const startedMs = performance.now();
  const tasks = await run(stage, pair, load);
  const seconds = (performance.now() - startedMs) / 1_000;
  const server = serverCpuMicros(stage.postgres) - serverBefore;
  const node = (await nodeCpuMicros()) - nodeBefore;
  return [
    { case: `${load.name}, CPU per task`, unit: "µs", value: (node + server) / tasks },
    { case: `${load.name}, CPU per task in PostgreSQL`, unit: "µs", value: server / tasks },
    ...(load.pauseMs === undefined ? [{ case: `${load.name}, rate`, unit: "tasks/s", value: tasks / seconds }] : []),
  ];
}

/** Returns the number of tasks. Single tasks end within their pause, and asking for that would count as their cost. */
async function run({ operations }: Stage, pair: readonly RunsJobs[], { job, tasks, pauseMs }: Load): Promise<number> {
  const count = Math.ceil((operations ?? tasks) / pair.length);
  if (pauseMs === undefined) {
    await Promise.all(pair.map((each) => each.enqueue(count, job)));
    await untilDrained(pair);
  } else await enqueueInTurn(pair, count * pair.length, job, pauseMs);
  return count * pair.length;
}
