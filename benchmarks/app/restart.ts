/** The time from the start of a process on a folder to the result of its first task, by how the last process ended. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Reading } from "../harness/bench.js";
import { median } from "../harness/rows.js";
import type { Stage } from "./fleet.js";
import { forkRemote } from "./remote.js";

export interface Mailer {
  runTask(): Promise<unknown>;
  stop(): Promise<void>;
}

const PROGRAM = new URL("restart-process.ts", import.meta.url);
const ROUNDS = { smoke: 1, short: 5, long: 15 };

/** Stops and kills take turns, so that both meet the same load and the same size of the folder. */
export async function measureRestart({ length }: Stage): Promise<readonly Reading[]> {
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-restart-"));
  await using _ = { [Symbol.asyncDispose]: () => rm(folder, { recursive: true }) };
  const afterStopMs: number[] = [];
  const afterKillMs: number[] = [];
  await timeFirstTask(folder, { endBy: "stop" });
  for (let round = 0; round < ROUNDS[length]; round++) {
    afterStopMs.push(await timeFirstTask(folder, { endBy: "kill" }));
    afterKillMs.push(await timeFirstTask(folder, { endBy: "stop" }));
  }
  return [
    ...afterStopMs.map((value): Reading => ({ case: "first task after a stop", unit: "ms", value })),
    ...afterKillMs.map((value): Reading => ({ case: "first task after a kill", unit: "ms", value })),
    { case: "first task, kill against stop", unit: "×", value: median(afterKillMs) / median(afterStopMs) },
  ];
}

async function timeFirstTask(folder: string, { endBy }: { readonly endBy: "stop" | "kill" }): Promise<number> {
  const startedMs = performance.now();
  await using mailer = await forkRemote<Mailer>(PROGRAM, { folder });
  await mailer.runTask();
  const tookMs = performance.now() - startedMs;
  if (endBy === "stop") await mailer.stop();
  return tookMs;
}
