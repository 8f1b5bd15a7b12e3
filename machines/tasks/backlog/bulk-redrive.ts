/**
 * Redrives all ended tasks that match a filter, a page of their records at a time. The feeder first writes the records
 * of the ended tasks in memory, so the operation keeps its place when a task is evicted.
 */
import type { Board } from "../board.js";
import { whySkipped } from "../bulk.js";
import { redriveTask } from "../creation.js";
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
  const skipped = { ...rest?.skipped };
  let after = rest?.after;
  let remaining = total ?? rest?.count ?? 0;
  let count = 0;
  for (const { id, cursor } of records) {
    if (remaining === 0 || (count > 0 && board.isFull)) break; // TK7
    const isMatch = isStillMatch(board, id, request, untilMs);
    const code = isMatch ? whySkipped(board, id) : undefined;
    if (code !== undefined) skipped[code] = (skipped[code] ?? 0) + 1;
    else if (isMatch) {
      const outcome = redriveTask(board, id);
      if ("refusal" in outcome && count === 0) return outcome;
      if ("refusal" in outcome) break;
      count += 1;
    }
    after = cursor;
    remaining -= 1;
  }
  const reasons = Object.keys(skipped).length > 0 && { skipped };
  if (records.length === 0 || remaining === 0) return { type: "task.swept", count, rest: null, ...reasons };
  return { type: "task.swept", count, rest: { untilMs, count: remaining, ...(after && { after }), ...reasons } };
}

/** A task in memory may have been redriven or deleted since its record was read. */
function isStillMatch(board: Board, id: string, { filter }: Sweep, untilMs: number): boolean {
  if (!board.has(id)) return false;
  const { state, sinceMs } = board.stand(id);
  return state === filter.state && sinceMs <= untilMs;
}
