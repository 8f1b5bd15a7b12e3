/** Both sides of a process that a demo forks. */
import { type ChildProcess, fork } from "node:child_process";
import { endProcess, owned } from "../owned-processes.js";
import { packagePath } from "../package-path.js";

/** Starts a program below `demos`, such as `demo/worker.js`. */
export function forkProgram(program: string, args: readonly string[]): ChildProcess {
  const path = packagePath(`dist/src/cli/demos/${program}`);
  // Nothing but the summary may come to stdout; a debugger's options are for this process.
  return owned(fork(path, args, { stdio: ["ignore", "ignore", "inherit", "ipc"], execArgv: [] }));
}

/** Forked processes by name, none of which may end by itself. */
export class Forks {
  readonly #children = new Map<string, ChildProcess>();
  readonly #breakage = new AbortController();
  /** Aborts if one ends by itself. */
  readonly broken: AbortSignal = this.#breakage.signal;

  start(name: string, program: string, args: readonly string[]): ChildProcess {
    const child = forkProgram(program, args);
    this.#children.set(name, child);
    return child.on("exit", (code, signal) => {
      const how = signal ?? `exit code ${code}`;
      if (this.#children.get(name) === child) this.#breakage.abort(new Error(`${name} ended by itself: ${how}`));
    });
  }

  /** Resolves to how it was ended, in words. */
  async kill(name: string, graceMs = 0): Promise<string> {
    const child = this.#children.get(name);
    this.#children.delete(name);
    if (child !== undefined) await endProcess(child, graceMs);
    return `SIGKILL to process ${child?.pid}`;
  }

  async killAll(graceMs = 0): Promise<void> {
    await Promise.all([...this.#children.keys()].map((name) => this.kill(name, graceMs)));
  }
}

/** Sends a message to the demo, unless that has ended. */
export function tellDemo(message: unknown): void {
  if (process.connected) process.send?.(message);
}

/** Makes the forked process end when the demo has ended, in whatever way, and no sooner. */
export function endWithDemo(exitCode?: number): void {
  process.on("disconnect", () => process.exit(exitCode));
  if (!process.connected) process.exit(exitCode);
  // Ctrl-C reaches the whole process group; the demo decides in what order its processes end.
  process.on("SIGINT", () => {});
}
