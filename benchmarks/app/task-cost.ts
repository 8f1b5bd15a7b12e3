/** The CPU time that two processes and PostgreSQL spend on a task, at loads that applications have. */
import { setTimeout as sleep } from "node:timers/promises";
import { queryOnce } from "../../test/support/postgres-replica.js";
import type { Measure, Reading } from "../harness/bench.js";
import { guarded } from "./failures.js";
import { Fleet, releasesOf, type Stage } from "./fleet.js";
import { Peers, type PeerSettings } from "./peers.js";
import type { Release } from "./previous.js";
import { serverCpuMicros, withOwnServer } from "./server.js";
import type { ShopSettings } from "./shop.js";
import { type Job, type RunsJobs, TUNED_WORKER } from "./throughput.js";

export const UNBATCHED = "Graphile Worker without batching";

interface Load {
  readonly name: string;
  readonly job: Job;
  /** Of both processes together, in one measurement. */
  readonly tasks: number;
  /** The processes take turns to enqueue one task, with this pause. Without it, they enqueue all tasks at once. */
  readonly pauseMs?: number;
}

/** Loads that run one after the other in the same processes. */
interface Group {
  readonly worker: NonNullable<ShopSettings["worker"]>;
  readonly peer: PeerSettings;
  readonly loads: readonly [Load, ...Load[]];
}

const WINDOWS = { smoke: 1, short: 3, long: 9 };

const TEN_SLOTS: Load = { name: "50 ms tasks in 10 slots", job: { waitMs: 50 }, tasks: 500 };
const GROUPS: readonly Group[] = [
  {
    worker: { slots: 10 },
    peer: { peer: "Graphile Worker", batches: false, concurrency: 10 },
    loads: [TEN_SLOTS, { name: "one task at a time", job: {}, tasks: 30, pauseMs: 50 }],
  },
  {
    worker: { slots: 100 },
    peer: { peer: "Graphile Worker", batches: false, concurrency: 100 },
    loads: [{ name: "50 ms tasks in 100 slots", job: { waitMs: 50 }, tasks: 2_000 }],
  },
  {
    worker: TUNED_WORKER,
    peer: { peer: "pg-boss" },
    loads: [{ name: "10 kB inputs", job: { inputBytes: 10_000 }, tasks: 1_000 }],
  },
];

/** Only one variant runs at a time, because the server's CPU time would include the polls of the others. */
export async function measureTaskCost(shared: Stage, measure: Measure): Promise<void> {
  await using stage = await withOwnServer(shared);
  const subjects = GROUPS.slice(0, stage.isSmoke && stage.part === undefined ? 1 : Infinity).flatMap((group) => [
    ...releasesOf(stage).map((release) => guarded(release, () => measureOurs(stage, release, group))),
    ...(stage.peers ? [guarded(variantOf(group.peer), () => measurePeer(stage, group))] : []),
  ]);
  const prefetching = { worker: { slots: 10, prefetch: 10 }, loads: [TEN_SLOTS] } as const;
  if (!stage.isSmoke) subjects.push(guarded("prefetch 10", () => measureOurs(stage, "startApp", prefetching)));
  await measure(subjects, { isSlow: true });
}

function variantOf({ peer, batches }: PeerSettings): string {
  return batches === false ? UNBATCHED : peer;
}

async function measureOurs(stage: Stage, release: Release, group: Omit<Group, "peer">): Promise<readonly Reading[]> {
  await using fleet = new Fleet({ ...stage, release }, "PostgreSQL", { worker: group.worker });
  return await measureLoads(stage, await fleet.startMany(stage.isSmoke ? 1 : 2), group.loads);
}

async function measurePeer(stage: Stage, { peer, loads }: Group): Promise<readonly Reading[]> {
  await using peers = new Peers(stage);
  return await measureLoads(stage, await peers.startPair(peer), loads);
}

/** The first load also warms the processes up. The checkpoint gives every variant the same full-page writes. */
async function measureLoads(stage: Stage, pair: readonly RunsJobs[], loads: Group["loads"]): Promise<Reading[]> {
  if (!stage.isSmoke) {
    await queryOnce(stage, "checkpoint");
    await run(stage, pair, loads[0]);
  }
  const readings: Reading[] = [];
  for (const load of loads)
    for (let left = WINDOWS[stage.length]; left > 0; left--) readings.push(...(await costOf(stage, pair, load)));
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

/** Returns the number of tasks, when all their completions are stored. */
async function run({ operations }: Stage, pair: readonly RunsJobs[], { job, tasks, pauseMs }: Load): Promise<number> {
  const count = Math.ceil((operations ?? tasks) / pair.length);
  if (pauseMs === undefined) await Promise.all(pair.map((each) => each.enqueue(count, job)));
  else
    for (let turn = 0; turn < count * pair.length; turn++)
      await Promise.all([pair[turn % pair.length]?.enqueue(1, job), sleep(pauseMs)]);
  await pair[0]?.drained();
  return count * pair.length;
}
