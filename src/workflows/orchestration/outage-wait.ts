/** Lets the creation of a run wait for its storage. The run's id makes it safe to repeat. */
import type { WaitOptions } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { FractalTreeError, StateManagerError, WaitTimeoutError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { isFailedLogin, isOutage } from "../../base/postgres/errors.js";
import type { Clock } from "../../base/time/clock.js";
import { pauseAfterMs } from "../execution/waiting.js";

/** Explains the timeout of a write. */
export const UNCONFIRMED = "the workflow state has not answered; it may still be written";

interface OutagePort {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Whether the storage has answered before. Until then, a failed login is a wrong configuration. */
  readonly hasJoined: boolean;
}

/**
 * Repeats the write during an outage, until `timeoutMs` has passed or a signal aborts. Without `timeoutMs` it writes
 * once. The caller's own deadline ends the wait during a write or a pause.
 *
 * A repetition may wait for its login until the storage is back. So `write` calls `throwIfGivenUp` after its reads, or it
 * would start a run whose caller has already got a timeout.
 */
export async function writeDespiteOutage(
  port: OutagePort,
  { timeoutMs, signal }: WaitOptions,
  write: (throwIfGivenUp?: () => void) => Promise<void>,
): Promise<void> {
  if (timeoutMs === undefined) return await write();
  const { clock, signal: closed } = port;
  const endMs = clock.now() + timeoutMs;
  let latestError: unknown;
  const throwIfGivenUp = (): void => {
    if (closed.aborted || signal?.aborted === true) throw latestError;
    // The timer of the caller's deadline can be late, so this check may come first.
    if (clock.now() > endMs) throw new WaitTimeoutError("the new run to be written", timeoutMs, UNCONFIRMED);
  };
  for (let failures = 1; ; failures++) {
    try {
      return await write(failures > 1 ? throwIfGivenUp : undefined);
    } catch (error) {
      if (!isPassing(error, port.hasJoined)) throw error;
      latestError = error;
      await sleep(clock, pauseAfterMs(failures), closed);
      throwIfGivenUp();
    }
  }
}

/** A run's writer wraps the storage's error in its own. */
function isPassing(error: unknown, hasJoined: boolean): boolean {
  if (!(error instanceof StateManagerError)) return codeOf(error) === "LEASE_LOST";
  if (hasJoined && isFailedLogin(error)) return true;
  return error.cause instanceof FractalTreeError ? isPassing(error.cause, hasJoined) : isOutage(error);
}
