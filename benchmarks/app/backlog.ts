/** One replica and its backlog: how soon a committed task starts, and the memory that a long queue takes. */
import { openReplica, type Replica, type ReplicaSettings } from "../backlog/replica.js";
import { FILL_ROWS } from "../backlog/stage.js";
import type { Reading } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import type { Stage } from "./fleet.js";
import { forkRemote, type Remote } from "./remote.js";

const PROGRAM = new URL("../backlog/replica-process.ts", import.meta.url);
const COMMITS = { smoke: 1, short: 31, long: 201 };
const WAITING_TASKS = 1_000_000;
let applications = 0;

export async function measureCommit(stage: Stage): Promise<readonly Reading[]> {
  const { connectionString, length } = stage;
  const settings = { name: `commits${++applications}`, storage: connectionString };
  await using replica = await startReplica(stage, settings);
  const waits: number[] = [];
  while (waits.length < COMMITS[length]) waits.push(await replica.timeCommit());
  return [{ case: "commit to handler, p50", unit: "ms", value: median(waits) }];
}

export async function measureHeap(stage: Stage): Promise<readonly Reading[]> {
  const { connectionString, operations } = stage;
  await using replica = await startReplica(stage, { name: `heap${++applications}`, storage: connectionString });
  for (let rest = operations ?? WAITING_TASKS; rest > 0; rest -= FILL_ROWS)
    await replica.fill(Math.min(rest, FILL_ROWS));
  return [{ case: "a million waiting tasks, heap", unit: "MB", value: (await replica.heapBytes()) / 1e6 }];
}

/** A smoke run keeps the replica in this process, which is much cheaper. */
async function startReplica({ isSmoke }: Stage, settings: ReplicaSettings): Promise<Remote<Replica>> {
  if (!isSmoke) return await forkRemote<Replica>(PROGRAM, settings);
  const replica = await openReplica(settings);
  return { ...replica, [Symbol.asyncDispose]: replica.stop };
}
