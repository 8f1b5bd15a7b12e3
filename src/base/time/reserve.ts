/** Part of the time left that a node keeps for its own answer to whoever waits for it, and its bounds in milliseconds. */
const RESERVE_FRACTION = 0.1;
const RESERVE_MIN_MS = 20;
const RESERVE_MAX_MS = 1_000;

export function reserveMs(remainingMs: number): number {
  return Math.min(RESERVE_MAX_MS, Math.max(RESERVE_MIN_MS, remainingMs * RESERVE_FRACTION));
}
