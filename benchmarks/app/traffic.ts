/** What a task costs between the replicas and the database, in bytes and in round trips. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Reading } from "../harness/bench.js";
import { Fleet, type Stage } from "./fleet.js";
import { Relay } from "./relay.js";
import { enqueueInTurn, untilDrained } from "./throughput.js";

const LARGE_JOB = { inputBytes: 10_000 };
const PAUSE_MS = 50;
const TASKS = { warmUp: 150, measured: 300 };

/** The round trip is long, so that the processes' own work does not change the count. */
const DISTANCE = {
  full: { roundTripMs: 100, samples: 7, pauseMs: 700 },
  smoke: { roundTripMs: 10, samples: 1, pauseMs: 0 },
};
const INPUT_BYTES = { "200 bytes": 200, "2 kB": 2_000 };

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

/** The root, the creator and the worker are three replicas. A sample can only be too high, so the lowest counts. */
export async function measureRoundTrips(stage: Stage): Promise<readonly Reading[]> {
  const { roundTripMs, samples, pauseMs } = DISTANCE[stage.isSmoke ? "smoke" : "full"];
  await using relay = await Relay.start(stage.postgres);
  await using fleet = new Fleet(stage, "PostgreSQL", { storage: relay.connectionString, failoverMs: 30_000 });
  if (!stage.isSmoke) await fleet.start();
  const worker = await fleet.start({ id: "worker" });
  const creator = stage.isSmoke ? worker : await fleet.start();
  for (const bytes of Object.values(INPUT_BYTES))
    for (let left = samples; left > 0; left--) await creator.timeStart("worker", bytes);
  relay.roundTripMs = roundTripMs;
  const readings: Reading[] = [];
  for (const [size, bytes] of Object.entries(INPUT_BYTES)) {
    const times: number[] = [];
    while (times.length < samples) {
      await sleep(pauseMs);
      times.push(await creator.timeStart("worker", bytes));
    }
    const value = Math.round(Math.min(...times) / roundTripMs);
    readings.push({ case: `input of ${size}, create to handler`, unit: "round trips", value });
  }
  return readings;
}
