/** What a task costs between the replicas and the database, in bytes. */
import type { Reading } from "../harness/bench.js";
import { Fleet, type Stage } from "./fleet.js";
import { Relay } from "./relay.js";
import { enqueueInTurn, untilDrained } from "./throughput.js";

const LARGE_JOB = { inputBytes: 10_000 };
const PAUSE_MS = 50;
const TASKS = { warmUp: 150, measured: 300 };

/** The load goes on from the warm-up, so what the standbys read late counts as much as what they have not read yet. */
export async function measureBytes(stage: Stage, count: number): Promise<readonly Reading[]> {
  await using relay = await Relay.start(stage.postgres);
  await using fleet = new Fleet(stage, "PostgreSQL", { storage: relay.connectionString });
  const replicas = [await fleet.start()];
  while (replicas.length < (stage.isSmoke ? 1 : count)) replicas.push(await fleet.start());
  await enqueueInTurn(replicas, stage.operations ?? TASKS.warmUp, LARGE_JOB, PAUSE_MS);
  const tasks = stage.operations ?? TASKS.measured;
  const before = relay.bytesFromServer;
  await enqueueInTurn(replicas, tasks, LARGE_JOB, PAUSE_MS);
  const bytes = relay.bytesFromServer - before;
  await untilDrained(replicas);
  return [{ case: "10 kB task, bytes from the database", unit: "kB", value: bytes / tasks / 1_000 }];
}
