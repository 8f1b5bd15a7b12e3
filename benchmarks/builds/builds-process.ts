/** One process of a build, which runs the slices of a workload on request. */
import { cpuMicros } from "../actors/load.js";
import { serveParent } from "../app/remote.js";
import { countAllocation } from "../harness/allocation.js";
import { programInput } from "../harness/child-process.js";
import { type ProcessSettings, WORKLOADS } from "./workloads.js";

export interface RunsSlices {
  runSlice(operations: number): Promise<void>;
  cpuMicros(): Promise<number>;
  /** Returns the bytes that were allocated since the last call. */
  allocatedBytes(): Promise<number>;
}

const settings = programInput() as ProcessSettings;
const workload = WORKLOADS.find(({ name }) => name === settings.workload);
if (workload === undefined) throw new Error(`there is no workload ${settings.workload}`);
const runSlice = await workload.open(settings);
let stopCounting = countAllocation();

serveParent({
  runSlice,
  cpuMicros: async () => cpuMicros(),
  allocatedBytes: async () => {
    const bytes = stopCounting();
    stopCounting = countAllocation();
    return bytes;
  },
} satisfies RunsSlices);
