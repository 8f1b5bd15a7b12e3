/** Sets the cores on which this process runs. It needs Linux. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

/** Confines this process, and those that it then starts, to its first core. Disposing gives it the others back. */
export function pinToOneCore(): Disposable {
  const cores = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1];
  if (cores === undefined) throw new Error("/proc/self/status does not list the cores of this process");
  setCores(`${Number.parseInt(cores, 10)}`);
  return { [Symbol.dispose]: () => setCores(cores) };
}

function setCores(list: string): void {
  execFileSync("taskset", ["--all-tasks", "--cpu-list", "--pid", list, `${process.pid}`]);
}
