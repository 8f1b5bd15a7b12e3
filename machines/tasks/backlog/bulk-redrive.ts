/**
 * Redrives all ended tasks that match a filter, a page of their records at a time. The feeder first writes the records
 * of the ended tasks in memory, so the operation keeps its place when a task is evicted.
 */
import type { Board } from "../board.js";
import { redriveIds } from "../bulk.js";
import type { RequestOf, TaskOutcome } from "../requests.js";
import type { EndedPage, EndedRead } from "./contract.js";
import { recordFilterOf } from "./loaded-records.js";

type Sweep = RequestOf<"task.sweep">;

const PAGE_ROWS_MAX = 400;

export function endedReadOf(board: Board, { filter, rest, limit }: Sweep | RequestOf<"bulk.select">): EndedRead {
  return {
    filter: recordFilterOf(board, filter),
    after: rest?.after ?? null,
    untilMs: rest?.untilMs ?? Number.MAX_SAFE_INTEGER,
    limit: Math.min(limit, PAGE_ROWS_MAX),
  };
}

export function redrivePage(board: Board, request: Sweep, { records, total }: EndedPage): TaskOutcome {
  const { rest } = request;
  const untilMs = rest?.untilMs ?? board.logMs;
  const wanted = total ?? rest?.count ?? 0;
  const ids = records.slice(0, wanted).map(({ id }) => id);
  const outcome = redriveIds(board, ids, request.filter, untilMs, rest?.skipped);
  if ("refusal" in outcome || outcome.type !== "bulk.applied") return outcome;
  const { handled, count, skipped } = outcome;
  const after = records[handled - 1]?.cursor ?? rest?.after;
  const remaining = wanted - handled;
  const reasons = Object.keys(skipped).length > 0 && { skipped };
  if (records.length === 0 || remaining === 0) return { type: "task.swept", count, rest: null, ...reasons };
  return { type: "task.swept", count, rest: { untilMs, count: remaining, ...(after && { after }), ...reasons } };
}
