/**
 * The kept tasks over time, for the dashboard's charts. Completed tasks, dead tasks and waiting times are kept for
 * different times, so each series has its own time axis, which begins at its oldest value.
 */
import type { Board } from "./board.js";
import { entriesIn, type Stretch } from "./notes.js";
import { type EndRow, toStand } from "./rows.js";

/** Only the dashboard sends it, so it is no part of `TaskRequest`. An older root refuses it. */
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

type Point = readonly [atMs: number, value: number];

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

/** For a root without a backlog, which has every kept task in memory. Only its trail knows when they started. */
export function trendOf(board: Board): TaskTrend {
  const ends = { completed: [] as Point[], dead: [] as Point[] };
  const add = (end: EndRow | undefined): void => {
    const stand = end && toStand(end[0]);
    if (stand?.state === "completed" || stand?.state === "dead") ends[stand.state].push([stand.sinceMs, 1]);
  };
  for (const [, end] of board.ends.entries()) add(end as EndRow);
  for (const [id] of board.dead.entries()) add(board.archived(id)?.[1]);
  const waits: Point[] = [];
  for (const [, stretch] of board.entries("trail"))
    for (const { atMs, durationMs } of entriesIn(stretch as Stretch, 0, "task.claimed"))
      if (durationMs !== undefined) waits.push([atMs, durationMs]);
  return {
    completed: seriesOf(ends.completed, board.nowMs, (_, count) => count),
    dead: seriesOf(ends.dead, board.nowMs, (_, count) => count),
    waits: seriesOf(waits, board.nowMs, (sum, count) => (count === 0 ? null : sum / count)),
  };
}

/** A point that an earlier root's clock has put in the future counts for the present. */
function seriesOf(
  points: readonly Point[],
  nowMs: number,
  valueOf: (sum: number, count: number) => number | null,
): Series {
  const oldestMs = points.reduce((ms, [atMs]) => Math.min(ms, atMs), nowMs);
  const { fromMs, stepMs, length } = axisOf(oldestMs, nowMs);
  const periods = Array.from({ length }, () => ({ sum: 0, count: 0 }));
  for (const [atMs, value] of points) {
    const period = periods[Math.min(length - 1, Math.floor((atMs - fromMs) / stepMs))] as (typeof periods)[number];
    period.sum += value;
    period.count += 1;
  }
  return { fromMs, stepMs, values: periods.map(({ sum, count }) => valueOf(sum, count)) };
}
