/**
 * Ends the process of a node that has failed, with an exit code that says so. Otherwise the process would exit with 0, or
 * a timer or pool would keep it alive without its node, and the platform would not restart it.
 *
 * The exit waits a few seconds for the program's own cleanup, and for as long as another watched node runs.
 */
import { EXIT_DEPENDENCY_DOWN } from "../processes/child-channel.js";
import type { EndReason } from "../tree/node/core/events.js";

interface Failure {
  readonly name: string;
  readonly exitCode: number;
}

/** A fenced node was replaced, and a restart would end its successor. An orphaned one has stopped as it was told to. */
const EXIT_CODES: ReadonlyMap<string, number> = new Map<EndReason, number>([
  ["failed", 1],
  ["duplicatePath", 1],
  ["dependencyDown", EXIT_DEPENDENCY_DOWN],
  ["transportClosed", EXIT_DEPENDENCY_DOWN],
]);

const CLEANUP_MS = 5_000;

/** The state of this process. */
const running = new Set<object>();
const failures = new Map<object, Failure>();
let ownExitCode: number | undefined;
let exitTimer: ReturnType<typeof setTimeout> | undefined;

/** Returns a function that undoes the call, also after the failure. A later call with this `name` clears the failure. */
export function exitAfterFailure(name: string, ended: Promise<string>): () => void {
  const watch = {};
  for (const [earlier, failure] of failures) if (failure.name === name) failures.delete(earlier);
  running.add(watch);
  update();
  const finish = (reason: string): void => {
    if (!running.delete(watch)) return;
    const exitCode = EXIT_CODES.get(reason);
    if (exitCode !== undefined) failures.set(watch, { name, exitCode });
    update();
  };
  void ended.then(finish);
  return () => {
    running.delete(watch);
    failures.delete(watch);
    update();
  };
}

/** An exit code that the program has set stays. */
function update(): void {
  const [first] = failures.values();
  if (process.exitCode === undefined || process.exitCode === ownExitCode) {
    ownExitCode = first?.exitCode;
    process.exitCode = ownExitCode;
  }
  clearTimeout(exitTimer);
  if (first !== undefined && running.size === 0) exitTimer = setTimeout(() => process.exit(), CLEANUP_MS).unref();
}
