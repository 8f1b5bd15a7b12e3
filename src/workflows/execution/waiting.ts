/** Retry delays and timestamps of workflows. */
import type { Clock } from "../../time/clock.js";

/** The pause after so many failures in a row, milliseconds. */
export function pauseAfterMs(failures: number): number {
  return Math.min(1_000, 10 * 2 ** failures);
}

/** Whole milliseconds since 1970, as a run's records have them. */
export function wallMs(clock: Clock): number {
  return Math.floor(clock.wallNow());
}
