/** Retry delays and timestamps of workflows. */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import type { Clock } from "../../base/time/clock.js";

/** The pause after so many failures in a row, milliseconds. */
export function pauseAfterMs(failures: number): number {
  return exponentialDelayMs(10, 1_000, failures);
}

/** Whole milliseconds since 1970, as a run's records have them. */
export function wallMs(clock: Clock): number {
  return Math.floor(clock.wallNow());
}
