/** How the Node.js processes of the benchmark `supervision` take their readings. `otp_tree.erl` does the same. */
import type { Reading } from "../harness/bench.js";
import { heapBytes } from "../harness/heap.js";
import { median } from "../harness/rows.js";

const BATCHES = 5;

/** Reads the CPU time of `work`, divided by `count`. */
export async function cpuOfEach(name: string, count: number, work: () => unknown): Promise<Reading> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return { case: name, unit: "µs", value: (user + system) / count };
}

/** Like `cpuOfEach`, but the median of several runs of `batch`, after one that warms up. */
export async function cpuInBatches(name: string, count: number, batch: () => unknown): Promise<Reading> {
  const values: number[] = [];
  await batch();
  while (values.length < BATCHES) values.push((await cpuOfEach(name, count, batch)).value);
  return { case: name, unit: "µs", value: median(values) };
}

export function heapOfEach(count: number, emptyBytes: number, name = "heap"): Reading {
  return { case: name, unit: "kB", value: (heapBytes() - emptyBytes) / count / 1_000 };
}
