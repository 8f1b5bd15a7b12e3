/** One replica and its backlog: how soon a committed task starts, and the memory that a long queue takes. */
import { openReplica, type Replica, type ReplicaSettings } from "../backlog/replica.js";
import { FILL_ROWS } from "../backlog/stage.js";
import type { Measure, Reading } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import { guarded } from "./failures.js";
import { releasesOf, type Stage } from "./fleet.js";
import { programOf } from "./previous.js";
import { forkRemote, type Remote } from "./remote.js";
import { serverCpuMicros, withOwnServer } from "./server.js";

const PROGRAM = new URL("../backlog/replica-process.ts", import.meta.url);
const COMMITS = { smoke: 1, short: 31, long: 201 };
const STEADY_COMMITS = { smoke: 1, short: 200, long: 600 };
const STEADY_PAUSE_MS = 50;
const WAITING_TASKS = 1_000_000;

export async function measureCommit(stage: Stage): Promise<readonly Reading[]> {
  const { release, connectionString, length } = stage;
  const settings = { name: `commits_${release.toLowerCase()}`, storage: connectionString };
  await using replica = await startReplica(stage, settings);
  const waits: number[] = [];
  while (waits.length < COMMITS[length]) waits.push(await replica.timeCommit());
  return [{ case: "commit to handler, p50", unit: "ms", value: median(waits) }];
}

/** The releases run one after the other, because the server's CPU time would include the other's work. */
export async function measureCommitCost(shared: Stage, measure: Measure): Promise<void> {
  await using stage = await withOwnServer(shared);
  const subjects = releasesOf(stage).map((release) => guarded(release, () => commitCostOf({ ...stage, release })));
  await measure(subjects, { isSlow: true });
}

async function commitCostOf(stage: Stage): Promise<readonly Reading[]> {
  const { release, connectionString, postgres, length } = stage;
  await using replica = await startReplica(stage, {
    name: `costs_${release.toLowerCase()}`,
    storage: connectionString,
  });
  const cpuMicros = async (): Promise<number> => (await replica.cpuMicros()) + serverCpuMicros(postgres);
  const tasks = STEADY_COMMITS[length];
  await replica.commitSteadily(tasks, STEADY_PAUSE_MS);
  const before = await cpuMicros();
  await replica.commitSteadily(tasks, STEADY_PAUSE_MS);
  const value = ((await cpuMicros()) - before) / tasks;
  return [{ case: "20 commits a second, CPU per task", unit: "µs", value }];
}

export async function measureHeap(stage: Stage): Promise<readonly Reading[]> {
  const { release, connectionString, operations } = stage;
  await using replica = await startReplica(stage, { name: `heap_${release.toLowerCase()}`, storage: connectionString });
  for (let rest = operations ?? WAITING_TASKS; rest > 0; rest -= FILL_ROWS)
    await replica.fill(Math.min(rest, FILL_ROWS));
  return [{ case: "a million waiting tasks, heap", unit: "MB", value: (await replica.heapBytes()) / 1e6 }];
}

/** A smoke run keeps the replica in this process, which is much cheaper. */
async function startReplica({ isSmoke, release }: Stage, settings: ReplicaSettings): Promise<Remote<Replica>> {
  if (!isSmoke) return await forkRemote<Replica>(programOf(release, PROGRAM), settings);
  const replica = await openReplica(settings);
  return { ...replica, [Symbol.asyncDispose]: replica.stop };
}
