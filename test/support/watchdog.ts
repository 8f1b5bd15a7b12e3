import { execFileSync } from "node:child_process";

/** Returns the process id of the watchdog that a supervising process has started. */
export function watchdogOf(parent: number): number {
  const table = execFileSync("ps", ["-ww", "--ppid", String(parent), "-o", "pid=,args="], { encoding: "utf8" });
  return Number(/^ *(\d+) .*fractal-tree watchdog/m.exec(table)?.[1]);
}
