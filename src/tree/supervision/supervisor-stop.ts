/**
 * Tells a supervisor's stop from an explicit `shutdownTree`. Starters, including those that users write, stop a child by
 * calling its `shutdownTree`, but only the explicit call ends descendants that others have started.
 *
 * The supervisor calls a starter's `stop` within `whileSparing`, and `shutdownTree` reads `sparedNow`. A starter that
 * passes the stop to another thread, process or timer carries the value there.
 */
import type { Spared } from "../protocol/messages.js";

let current: Spared = "none";

/** Calls `stop`. Each `shutdownTree` that it calls synchronously leaves these descendants running. */
export function whileSparing<Result>(spared: Spared, stop: () => Result): Result {
  const outer = current;
  current = spared;
  try {
    return stop();
  } finally {
    current = outer;
  }
}

export function sparedNow(): Spared {
  return current;
}
