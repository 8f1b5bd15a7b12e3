/**
 * A process of the benchmark `growth`: measures one workload at its size and at ten times that.
 *
 * Building the large system also warms up the code. If the small one ran on colder code, the ratio would be too good. So
 * the small size is measured last, and one earlier pass at that size is thrown away.
 */
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import type { Load, Workload } from "./workload.js";
import { GROWTH, WORKLOADS } from "./workloads.js";

export interface Input {
  readonly label: string;
  /** Replaces the workload's size, and scales its items to match. */
  readonly size: number | null;
}

/** The share of the items that each new system handles before it is measured. */
const WARM_UP_SHARE = 0.25;

function cpuMicros(load: Load): number {
  const { user, system } = process.cpuUsage();
  return user + system + (load.serverCpuMicros?.() ?? 0);
}

async function costOfItem(workload: Workload, size: number, items: number): Promise<Reading> {
  await using load = await workload.start(size);
  // Collects the previous system, which this one must not pay for.
  heapBytes();
  await load.run(items * WARM_UP_SHARE);
  const beforeMicros = cpuMicros(load);
  const handled = await load.run(items);
  return { case: size.toLocaleString("en"), unit: "µs", value: (cpuMicros(load) - beforeMicros) / handled };
}

async function measure(input: Input): Promise<readonly Reading[]> {
  const workload = WORKLOADS.find(({ label }) => label === input.label);
  if (workload === undefined) throw new Error(`there is no workload ${JSON.stringify(input.label)}`);
  const size = input.size ?? workload.size;
  const items = (workload.items * size) / workload.size;
  await costOfItem(workload, size, items);
  const large = await costOfItem(workload, 10 * size, items);
  const small = await costOfItem(workload, size, items);
  return [small, large, { case: GROWTH, unit: "×", value: large.value / small.value }];
}

reportToParent(await measure(programInput() as Input));
