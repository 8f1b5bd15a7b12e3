/** The time from the start of a process to its first answer. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Reading } from "../harness/bench.js";
import { Fleet, type Stage } from "./fleet.js";
import { forkRemote } from "./remote.js";

const STARTS = { smoke: 1, short: 5, long: 9 };
const ONE_EVENT = { inFlight: 1, operations: 1, durationMs: 0 };

export async function measureBareStart(stage: Stage): Promise<readonly Reading[]> {
  return (await bareStarts(stage)).map(firstAnswer);
}

/** The storage exists, and its last replica has stopped in order. The answer is that of an actor to an event. */
export async function measureStart(stage: Stage, storage: "folder" | "PostgreSQL"): Promise<readonly Reading[]> {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-start-"));
  await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  await using fleet = new Fleet(stage, storage === "folder" ? { folder } : storage, { id: "only" });
  const first = await fleet.start();
  await first.createActors(1);
  await first.stop();
  const times: number[] = [];
  while (times.length < STARTS[stage.length]) {
    const startedMs = performance.now();
    await using replica = await fleet.fork();
    await replica.sendEvents(ONE_EVENT);
    times.push(performance.now() - startedMs);
    await replica.stop();
  }
  return times.map(firstAnswer);
}

async function bareStarts({ length }: Stage): Promise<number[]> {
  const times: number[] = [];
  while (times.length < STARTS[length]) {
    const startedMs = performance.now();
    await using _ = await forkRemote(new URL("bare-process.ts", import.meta.url), {});
    times.push(performance.now() - startedMs);
  }
  return times;
}

function firstAnswer(value: number): Reading {
  return { case: "first answer", unit: "ms", value };
}
