/** How long a link waits before it tries again what a queue has rejected: from a second to a minute. */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { unlessAborted } from "../../base/async/abort.js";
import { sleep } from "../../base/async/sleep.js";
import type { Clock } from "../../base/time/clock.js";

const PAUSE_MIN_MS = 1_000;
const PAUSE_MAX_MS = 60_000;

export function pauseMsAfter(failures: number): number {
  return exponentialDelayMs(PAUSE_MIN_MS, PAUSE_MAX_MS, failures - 1);
}

/** Repeats `attempt` until it succeeds, and reports each failure. Resolves at once when the signal aborts. */
export async function untilDone(
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  attempt: () => Promise<void>,
  onFailure: (error: unknown) => void,
): Promise<void> {
  for (let failures = 1; !signal.aborted; failures += 1) {
    try {
      return await unlessAborted(attempt(), signal);
    } catch (error) {
      if (!signal.aborted) onFailure(error);
    }
    await sleep(clock, pauseMsAfter(failures), signal);
  }
}
