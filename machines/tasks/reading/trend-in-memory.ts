/** The trend of a root without a backlog, which has every kept task in memory. */
import type { Board } from "../board.js";
import { entriesIn, type Stretch } from "../notes.js";
import { type EndRow, toStand } from "../rows.js";
import { axisOf, type Series, type TaskTrend } from "./trend.js";

type Point = readonly [atMs: number, value: number];

/** Only the trail knows when the tasks started. */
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
