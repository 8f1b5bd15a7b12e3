/**
 * Makes the processes that a worker thread spawns end with the thread. A thread has no process group, so each process
 * becomes the leader of its own, which the thread's watchdog kills. As below a child process, `detached: true` opts out.
 */
import type { ChildProcess, SpawnOptions } from "node:child_process";
import { subscribe } from "node:diagnostics_channel";
import { HAS_GROUPS, killGroupAtExit } from "./process-group.js";

/** Node announces the object first, and then calls this method of it. */
interface UnspawnedProcess extends ChildProcess {
  spawn(options: SpawnOptions): unknown;
}

export function watchThreadProcesses(): void {
  if (HAS_GROUPS) subscribe("child_process", (message) => watch((message as { process: UnspawnedProcess }).process));
}

function watch(child: UnspawnedProcess): void {
  const spawn = child.spawn.bind(child);
  child.spawn = (options) => {
    const result = spawn({ ...options, detached: true });
    if (options.detached !== true && child.pid !== undefined) child.once("exit", killGroupAtExit(child.pid));
    return result;
  };
}
