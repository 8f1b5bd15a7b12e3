/** Reads the host's wall clock from `Facts`. Unlike `Facts.nowMs`, that clock goes back when it is corrected. */
import type { Facts } from "./log-machine.js";

/** A difference between clocks up to this many milliseconds is ordinary skew, and a larger one is a jump. */
export const CLOCK_TOLERANCE_MS = 5_000;

export function clockOf({ nowMs, clockMs = nowMs }: Facts): number {
  return clockMs;
}

/** How far the clock is behind the latest time in the log, in milliseconds; 0 if that is ordinary skew. */
export function lagOf(facts: Facts): number {
  const lagMs = facts.nowMs - clockOf(facts);
  return lagMs > CLOCK_TOLERANCE_MS ? lagMs : 0;
}

/**
 * Returns when something happened that the clock stamped with `stampMs`. A stamp in the future was made before the clock
 * was set back, so it counts from that moment.
 */
export function pastOf(facts: Facts, stampMs: number): number {
  const clockMs = clockOf(facts);
  if (stampMs <= clockMs) return stampMs;
  return stampMs - clockMs > CLOCK_TOLERANCE_MS ? (facts.clockSinceMs ?? clockMs) : clockMs;
}
