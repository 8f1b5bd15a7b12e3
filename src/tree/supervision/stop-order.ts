/** How long a child that is stopping holds up the sibling that stops next. */

/** The last part of a supervisor's time, in which order gives way so that each child still has time to stop. */
const UNORDERED_FRACTION = 0.2;

/** Returns when the next child is stopped at the latest: after half of the remaining time, or when the last part begins. */
export function nextStopAtMs(firstAskedAtMs: number, lastAskedAtMs: number, deadlineAtMs: number): number {
  const unorderedAtMs = deadlineAtMs - (deadlineAtMs - firstAskedAtMs) * UNORDERED_FRACTION;
  return Math.min((lastAskedAtMs + deadlineAtMs) / 2, unorderedAtMs);
}
