/** Lets the creation of a run wait for its storage. The run's id makes it safe to repeat. */
import type { Deadline } from "../../base/async/deadline.js";
import { sleep } from "../../base/async/sleep.js";
import { FractalTreeError, StateManagerError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import { isFailedLogin, isOutage } from "../../base/postgres/errors.js";
import type { Clock } from "../../base/time/clock.js";
import { pauseAfterMs } from "../execution/waiting.js";

interface OutagePort {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Whether the storage has answered before. Until then, a failed login is a wrong configuration. */
  readonly hasJoined: boolean;
}

/**
 * Repeats the write during an outage, until the caller's deadline is over. Without a deadline it writes once.
 *
 * A deadline ends the wait, not the first attempt: a caller with a short timeout still gets its run. A repetition may wait
 * for its login until the storage is back, so `write` calls `throwIfGivenUp` after its reads.
 */
export async function writeDespiteOutage(
  port: OutagePort,
  deadline: Deadline | undefined,
  write: (throwIfGivenUp?: () => void) => Promise<void>,
): Promise<void> {
  if (deadline === undefined) return await write();
  const { clock, signal: closed } = port;
  let latestError: unknown;
  const throwIfGivenUp = (): void => {
    if (closed.aborted || deadline.isOver) throw latestError;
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
