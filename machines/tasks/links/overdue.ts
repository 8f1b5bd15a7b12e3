/** Tells a link when an assignment may have outlasted its task's `waitMs`. `expiry.ts` then decides. */

/** How long an assignment may take over a working line. Without it, a short `waitMs` would expire every task. */
export const CROSSING_MS = 5_000;

/** Returns the time from which the task is overdue. If that has come, it returns 0, which is past on any site's clock. */
export function overdueAtMsOf(dueMs: number, waitMs: number, nowMs: number): number {
  const overdueAtMs = dueMs + waitMs + CROSSING_MS;
  return nowMs > overdueAtMs ? 0 : overdueAtMs;
}
