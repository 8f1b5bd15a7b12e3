/** The grace period of a handler that outlives its timeout. The root and the handler's process must agree on it. */

const GRACE_MIN_MS = 5_000;

/** Returns how long a handler may go on after its timeout, in milliseconds. */
export function graceMsOf(timeoutMs = 0): number {
  return Math.max(GRACE_MIN_MS, timeoutMs);
}
