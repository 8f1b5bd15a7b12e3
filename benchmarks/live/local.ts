/** The heap and the CPU of live actors in one process, against plain XState. */
import { forkRemote } from "../app/remote.js";
import type { Measure, Reading } from "../harness/bench.js";
import { Replicas, type Stage } from "./replicas.js";
import type { Runner } from "./xstate-process.js";

const XSTATE = new URL("xstate-process.ts", import.meta.url);
const SENT_TO = 1_000;

export async function measureHeap(measure: Measure, stage: Stage, count: number): Promise<void> {
  let plainKb = Number.NaN;
  async function plain(): Promise<Reading[]> {
    await using runner = await forkRemote<Runner>(XSTATE, {});
    plainKb = await kbPerActor(runner, count);
    return [{ case: "heap per actor", unit: "kB", value: plainKb }];
  }
  async function live(): Promise<Reading[]> {
    await using replicas = new Replicas({ ...stage, storage: "memory" });
    const kb = await kbPerActor(await replicas.start("r0"), count);
    return [
      { case: "heap per actor", unit: "kB", value: kb },
      { case: "heap beyond XState's", unit: "kB", value: kb - plainKb },
    ];
  }
  const subjects = [
    { variant: "XState", measure: plain },
    { variant: "live actors", measure: live },
  ];
  await measure(subjects, { isSlow: true });
}

async function kbPerActor(runner: Runner, count: number): Promise<number> {
  const before = await runner.heapBytes();
  await runner.start({ from: 0, count });
  return ((await runner.heapBytes()) - before) / count / 1_000;
}

export async function measureSend(measure: Measure, stage: Stage, rounds: number): Promise<void> {
  await using plain = await forkRemote<Runner>(XSTATE, {});
  await using replicas = new Replicas({ ...stage, storage: "memory" });
  const live = await replicas.start("r0");
  for (const runner of [plain, live]) {
    await runner.start({ from: 0, count: SENT_TO });
    await runner.sendHere(rounds);
  }
  await measure([
    { variant: "XState", measure: () => cpuPerEvent(plain, rounds) },
    { variant: "live actors", measure: () => cpuPerEvent(live, rounds) },
  ]);
}

async function cpuPerEvent(runner: Runner, rounds: number): Promise<Reading[]> {
  const beforeMs = await runner.cpuMs();
  await runner.sendHere(rounds);
  const micros = ((await runner.cpuMs()) - beforeMs) * 1_000;
  return [{ case: "local event, CPU", unit: "µs", value: micros / rounds / SENT_TO }];
}
