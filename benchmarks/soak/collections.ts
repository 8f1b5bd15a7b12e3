/**
 * The measurements of `soak` that force full garbage collections. V8 then discards optimized code, and the next calls
 * are slower. So these measurements must stay outside the timed slices.
 */
import { cpuMicros } from "../actors/load.js";
import type { Reading } from "../harness/bench.js";
import { heapBytes } from "../harness/heap.js";
import { median } from "../harness/rows.js";
import type { SoakWorker } from "./soak-worker.js";

export interface Heaps {
  readonly caller: number;
  readonly worker: number;
}

export interface Bursts {
  readonly calls: number;
  readonly warmUp: () => Promise<unknown>;
  readonly send: (calls: number) => Promise<void>;
}

const BURST_PAIRS = 3;

/** Returns the bytes that remain in both processes. Call it when no command is in flight. */
export async function collectHeaps(worker: SoakWorker): Promise<Heaps> {
  return { worker: await worker.heapBytes(), caller: heapBytes() };
}

function heapGrowth(role: keyof Heaps): string {
  return `heap of the ${role}, end against start`;
}

export function toHeapReadings(before: Heaps, after: Heaps): readonly Reading[] {
  return (["caller", "worker"] as const).flatMap((role) => [
    { case: `heap of the ${role}`, unit: "MiB", value: after[role] / 2 ** 20 },
    { case: heapGrowth(role), unit: "×", value: after[role] / before[role] },
  ]);
}

/** Measures the CPU time that both processes take for a call of a burst, just before and just after the collections. */
export async function measureBursts(worker: SoakWorker, { calls, warmUp, send }: Bursts): Promise<readonly Reading[]> {
  const usedMicros = async (): Promise<number> => (await worker.cpuMicros()) + cpuMicros();
  const microsOfCall = async (): Promise<number> => {
    const startMicros = await usedMicros();
    await send(calls);
    return ((await usedMicros()) - startMicros) / calls;
  };
  const before: number[] = [];
  const after: number[] = [];
  for (let pair = 0; pair < BURST_PAIRS; pair++) {
    await warmUp();
    before.push(await microsOfCall());
    await collectHeaps(worker);
    after.push(await microsOfCall());
  }
  return [
    { case: "burst before a forced collection, CPU for a call", unit: "µs", value: median(before) },
    { case: "burst after a forced collection, CPU for a call", unit: "µs", value: median(after) },
  ];
}
