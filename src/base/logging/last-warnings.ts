/**
 * Node.js delivers a warning on the next tick, which never comes if the program answers the failure with
 * `process.exit()` or an uncaught error. This module delivers such a warning while the process exits.
 */
import { flushAtExit, flushNow } from "./exit-flush.js";

const undelivered = new Set<() => Error>();

/** Call this just before `process.emitWarning`, with a function that returns the same warning. */
export function deliverIfExiting(createWarning: () => Error): void {
  flushAtExit(process.stderr);
  if (undelivered.size === 0) process.on("exit", deliverAll);
  undelivered.add(createWarning);
  process.nextTick(() => {
    undelivered.delete(createWarning);
    if (undelivered.size === 0) process.off("exit", deliverAll);
  });
}

function deliverAll(): void {
  for (const createWarning of undelivered) process.emit("warning", createWarning());
  flushNow();
}
