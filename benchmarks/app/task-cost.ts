/** The CPU time that two processes and PostgreSQL spend on a task, at loads that applications have. */
import { queryOnce } from "../../test/support/postgres-replica.js";
import type { Measure, Reading, Subject } from "../harness/bench.js";
import { guarded } from "./failures.js";
import { Fleet, releasesOf, type Stage } from "./fleet.js";
import { Peers, type PeerSettings } from "./peers.js";
import type { Release } from "./previous.js";
import { serverCpuMicros, withOwnServer } from "./server.js";
import type { ShopSettings } from "./shop.js";
import { enqueueInTurn, type Job, type RunsJobs, TUNED_WORKER } from "./throughput.js";

export const UNBATCHED = "Graphile Worker without batching";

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

const WINDOWS = { smoke: 1, short: 3, long: 9 };

const TEN_SLOTS: Load = { name: "50 ms tasks in 10 slots", job: { waitMs: 50 }, tasks: 500 };
/** V8 optimizes the path of a single task only after thousands of them, and a batch takes another path. */
const SINGLE: Group = {
  worker: { slots: 10 },
  peer: { peer: "Graphile Worker", batches: false, concurrency: 10 },
  load: { name: "one task at a time", job: {}, tasks: 60, pauseMs: 50 },
  warmUp: { name: "warm-up", job: {}, tasks: 4_000, pauseMs: 2 },
};
const GROUPS: readonly Group[] = [
  {
    worker: { slots: 10 },
    peer: { peer: "Graphile Worker", batches: false, concurrency: 10 },
    load: TEN_SLOTS,
  },
  {
    worker: { slots: 100 },
    peer: { peer: "Graphile Worker", batches: false, concurrency: 100 },
    load: { name: "50 ms tasks in 100 slots", job: { waitMs: 50 }, tasks: 2_000 },
  },
  {
    worker: TUNED_WORKER,
    peer: { peer: "pg-boss" },
    load: { name: "10 kB inputs", job: { inputBytes: 10_000 }, tasks: 1_000 },
  },
];

/** Only one variant runs at a time, because the server's CPU time would include the polls of the others. */
export async function measureTaskCost(shared: Stage, measure: Measure): Promise<void> {
  await using stage = await withOwnServer(shared);
  const groups = GROUPS.slice(0, stage.isSmoke && stage.part === undefined ? 1 : Infinity);
  const subjects = groups.flatMap((group) => subjectsOf(stage, group));
  const prefetching = { worker: { slots: 10, prefetch: 10 }, load: TEN_SLOTS };
  if (!stage.isSmoke) subjects.push(guarded("prefetch 10", () => measureOurs(stage, "startApp", prefetching)));
  await measure(subjects, { isSlow: true });
}

export async function measureSingleTask(shared: Stage, measure: Measure): Promise<void> {
  await using stage = await withOwnServer(shared);
  await measure(subjectsOf(stage, SINGLE), { isSlow: true });
}

function subjectsOf(stage: Stage, group: Group): Subject[] {
  return [
    ...releasesOf(stage).map((release) => guarded(release, () => measureOurs(stage, release, group))),
    ...(stage.peers ? [guarded(variantOf(group.peer), () => measurePeer(stage, group))] : []),
  ];
}

function variantOf({ peer, batches }: PeerSettings): string {
  return batches === false ? UNBATCHED : peer;
}

async function measureOurs(stage: Stage, release: Release, group: Omit<Group, "peer">): Promise<readonly Reading[]> {
  await using fleet = new Fleet({ ...stage, release }, "PostgreSQL", { worker: group.worker });
  return await measureLoad(stage, await fleet.startMany(stage.isSmoke ? 1 : 2), group);
}

async function measurePeer(stage: Stage, group: Group): Promise<readonly Reading[]> {
  await using peers = new Peers(stage);
  return await measureLoad(stage, await peers.startPair(group.peer), group);
}

/** The checkpoint gives every variant the same full-page writes. */
async function measureLoad(stage: Stage, pair: readonly RunsJobs[], group: Omit<Group, "peer">): Promise<Reading[]> {
  const { load, warmUp = load } = group;
  if (!stage.isSmoke) {
    await queryOnce(stage, "checkpoint");
    await run(stage, pair, warmUp);
    await pair[0]?.drained();
  }
  const readings: Reading[] = [];
  for (let left = WINDOWS[stage.length]; left > 0; left--) readings.push(...(await costOf(stage, pair, load)));
  await pair[0]?.drained();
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
    await pair[0]?.drained();
  } else await enqueueInTurn(pair, count * pair.length, job, pauseMs);
  return count * pair.length;
}
