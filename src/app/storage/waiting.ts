/** Waits for a server that is down while the replica starts. */
import { unlessAborted } from "../../base/async/abort.js";
import { sleep } from "../../base/async/sleep.js";
import { textOf } from "../../base/mishaps.js";
import type { ResolvedAppOptions } from "../options/options.js";

const RETRY_MS = 500;

/**
 * Repeats `attempt` while it fails by an outage. `signal` also ends an attempt that hangs, which may still succeed later.
 * At a timeout it rejects with the last failure, if there was one, because that names the cause.
 */
export async function untilReachable<Result>(
  attempt: () => Promise<Result>,
  isOutage: (error: unknown) => boolean,
  { name, logger, clock, signal: cancel }: ResolvedAppOptions,
  signal: AbortSignal,
): Promise<Result> {
  let failure: unknown;
  while (!signal.aborted) {
    try {
      return await unlessAborted(attempt(), signal);
    } catch (error) {
      if (signal.aborted) break;
      if (!isOutage(error)) throw error;
      if (failure === undefined)
        logger.warn({ event: "app.waiting", app: name }, `${name} waits for a server: ${textOf(error)}`);
      failure = error;
      await sleep(clock, RETRY_MS, signal);
    }
  }
  cancel?.throwIfAborted();
  throw failure ?? signal.reason;
}
