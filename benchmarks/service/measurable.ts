/** What every process of a deployment offers, so that its parent can measure it. */
import { cpuMicros } from "../actors/load.js";
import { CpuProfiler } from "../harness/cpu-profile.js";

export interface ProcessSettings {
  readonly name: string;
  readonly folder: string;
  readonly isPlain: boolean;
  readonly servers: string;
}

export interface Measurable {
  cpuMicros(): Promise<number>;
  startProfile(): Promise<void>;
  /** The file's path is the prefix, followed by the process's name. */
  saveProfile(prefix: string): Promise<void>;
}

export function measurable(name: string): Measurable {
  const profiler = new CpuProfiler();
  return {
    cpuMicros: async () => cpuMicros(),
    startProfile: () => profiler.start(),
    saveProfile: (prefix) => profiler.save(`${prefix}-${name}.cpuprofile`),
  };
}
