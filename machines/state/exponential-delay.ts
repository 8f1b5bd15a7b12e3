/** Capped exponential backoff. Callers apply their own jitter and rounding. */

/** Returns `min(maxMs, initialMs * base ** exponent)`. An exponent of 0 gives the first delay. */
export function exponentialDelayMs(initialMs: number, maxMs: number, exponent: number, base = 2): number {
  // Infinity would turn an initial delay of 0 into NaN.
  const growth = Math.min(base ** exponent, Number.MAX_SAFE_INTEGER);
  return Math.min(initialMs * growth, maxMs);
}
