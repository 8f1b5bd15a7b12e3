/**
 * Sorts the processes that a program has left in its group. A _reader_ has a pipe as its standard input, like `gzip` in
 * `tee >(gzip > file)`, or descends from such a process. It ends by itself, but a shell does not wait for it.
 */
import { membersOfGroup, pipeOf } from "./process-table.js";

export interface Leftovers {
  readonly readers: ReadonlySet<number>;
  readonly backgroundJobs: readonly number[];
}

const STDIN = 0;
const STDOUT = 1;

/** `inputPipe` names the pipe that has fed the program. A process that has merely inherited it is no reader. */
export function leftoversOf(group: number, inputPipe: string | null): Leftovers {
  const readers = new Set<number>();
  const backgroundJobs: number[] = [];
  // In `dump | gzip > file &` the writer is older than `gzip`, which must not take that writer's death for the end of the
  // data. A job that is younger than a reader has only inherited its pipe, as after `exec > >(tee log)`.
  const pipesOfJobs = new Set([inputPipe]);
  for (const { pid, parent } of membersOfGroup(group)) {
    const input = pipeOf(pid, STDIN);
    const readsPipe = input !== null && !pipesOfJobs.has(input);
    if (readsPipe || readers.has(parent)) {
      readers.add(pid);
      continue;
    }
    backgroundJobs.push(pid);
    pipesOfJobs.add(pipeOf(pid, STDOUT));
  }
  return { readers, backgroundJobs };
}

/** Suspends all of them first, so that none acts on the death of another. */
export function killTogether(pids: readonly number[]): void {
  for (const pid of pids) signalProcess(pid, "SIGSTOP");
  for (const pid of pids) signalProcess(pid, "SIGKILL");
}

function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It has ended by itself.
  }
}
