/** Both sides of a process that a demo forks. */
import { type ChildProcess, fork } from "node:child_process";
import { owned } from "../owned-processes.js";
import { packagePath } from "../package-path.js";

/** Starts a program below `demos`, such as `demo/worker.js`. */
export function forkProgram(program: string, args: readonly string[]): ChildProcess {
  const path = packagePath(`dist/src/cli/demos/${program}`);
  // Nothing but the summary may come to stdout; a debugger's options are for this process.
  return owned(fork(path, args, { stdio: ["ignore", "ignore", "inherit", "ipc"], execArgv: [] }));
}

/** Makes the forked process end when the demo has ended, in whatever way, and no sooner. */
export function endWithDemo(exitCode?: number): void {
  process.on("disconnect", () => process.exit(exitCode));
  if (!process.connected) process.exit(exitCode);
  // Ctrl-C reaches the whole process group; the demo decides in what order its processes end.
  process.on("SIGINT", () => {});
}
