/** Reads the CPU time of another process. It needs Linux. */
import { readdirSync, readFileSync } from "node:fs";

/** Returns the CPU time of all threads of a running process. */
export function cpuMicrosOf(pid: number): number {
  const microsOf = (thread: string): number =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10) / 1_000;
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + microsOf(thread), 0);
}
