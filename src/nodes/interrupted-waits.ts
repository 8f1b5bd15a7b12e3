/**
 * Keeps a stop at a signal from becoming a crash. The stop rejects every wait on the node, and few programs catch that
 * around a top-level `await node.until(...)`. Node.js would exit with code 1, even in the middle of the stop.
 * Other errors, and programs with their own `uncaughtException` listener, are left alone.
 */
import { safeLine } from "../base/logging/safe-text.js";
import { type ErrorCode, FractalTreeError } from "../base/errors.js";
import { WARNING_NAME } from "../base/mishaps.js";

/** The codes with which a stop rejects waits. */
const INTERRUPTIONS: ReadonlySet<ErrorCode> = new Set([
  "NODE_ENDED",
  "WRONG_STATE", // a workflow's result, or a start after the stop
  "LEASE_LOST", // a write to the store
  "CHILD_NOT_STARTED", // startChild
  "ACTOR_NOT_FOUND", // a wait for a live actor of this replica
]);

/** Time for the last messages and output to leave the process. */
const FLUSH_MS = 1_000;

/** The stops that signals have begun in this process, each with the reason for its end. */
const stops: Promise<string>[] = [];

/** From now on, an uncaught interruption ends the process only after this stop, and not as a failure. */
export function tolerateInterruptedWaits(stop: Promise<string>): void {
  // Unlike a listener for `uncaughtException`, a monitor does not change what Node.js does with other errors.
  if (stops.length === 0) process.on("uncaughtExceptionMonitor", inspect);
  stops.push(stop);
}

function inspect(error: unknown): void {
  if (!(error instanceof FractalTreeError) || !INTERRUPTIONS.has(error.code)) return;
  if (process.listenerCount("uncaughtException") > 0) return;
  // The other codes can have other causes, which must not be hidden.
  if (error.code !== "NODE_ENDED")
    process.emitWarning(`uncaught during the stop: ${safeLine(error.message)}`, WARNING_NAME, error.code);
  process.once("uncaughtException", () => void exitAfterStops());
}

/** The code after the rejected wait never runs, so connections that it would have closed may keep the process alive. */
async function exitAfterStops(): Promise<void> {
  const reasons = await Promise.all(stops);
  if (reasons.includes("failed")) process.exitCode = 1;
  setTimeout(() => process.exit(), FLUSH_MS).unref();
}
