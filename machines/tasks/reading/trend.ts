/**
 * The kept tasks over time, for the dashboard's charts. Completed tasks, dead tasks and waiting times are kept for
 * different times, so each series has its own time axis, which begins at its oldest value.
 */

/** Only the dashboard sends it, so it is no part of `TaskRequest`. */
export const TREND_REQUEST = { type: "task.trend" } as const;

/** `length` periods of `stepMs` each. The last one contains the present. */
interface Axis {
  readonly fromMs: number;
  readonly stepMs: number;
  readonly length: number;
}

export interface Series {
  readonly fromMs: number;
  readonly stepMs: number;
  /** One for each period. Null where there is nothing to take the mean of. */
  readonly values: readonly (number | null)[];
}

export interface TaskTrend {
  /** How many tasks ended in this state. */
  readonly completed: Series;
  readonly dead: Series;
  /** The mean time from due to started, in milliseconds. */
  readonly waits: Series;
}

const PERIODS_MIN = 30;
const PERIODS_MAX = 61;
const DAY_MS = 86_400_000;
const STEPS_MS = [2, 5, 10, 30, 60, 120, 300, 600, 1_800, 3_600, 10_800, 21_600, 43_200].map((s) => s * 1_000);

export function isTrendRequest(request: { readonly type: string }): boolean {
  return request.type === TREND_REQUEST.type;
}

export function axisOf(oldestMs: number | null, nowMs: number): Axis {
  const spanMs = Math.max(0, nowMs - (oldestMs ?? nowMs));
  const stepMinMs = spanMs / (PERIODS_MAX - 1);
  const stepMs = STEPS_MS.find((each) => each >= stepMinMs) ?? Math.ceil(stepMinMs / DAY_MS) * DAY_MS;
  const last = Math.floor(nowMs / stepMs);
  const length = Math.max(PERIODS_MIN, last - Math.floor((nowMs - spanMs) / stepMs) + 1);
  return { fromMs: (last + 1 - length) * stepMs, stepMs, length };
}
