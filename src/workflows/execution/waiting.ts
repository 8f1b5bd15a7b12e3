/** Waits by a node's clock. */
import { onAbort } from "../../shared-listeners.js";
import type { Clock } from "../../time/clock.js";

/** Resolves after so long, or when the signal aborts. */
export function sleep(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      forget();
      clock.clearTimeout(timer);
      resolve();
    };
    const timer = clock.setTimeout(end, delayMs);
    const forget = onAbort(signal, end);
  });
}

/** The pause after so many failures in a row, milliseconds. */
export function pauseAfterMs(failures: number): number {
  return Math.min(1_000, 10 * 2 ** failures);
}

/** Whole milliseconds since 1970, as a run's records have them. */
export function wallMs(clock: Clock): number {
  return Math.floor(clock.wallNow());
}
