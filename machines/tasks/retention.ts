/** How long ended tasks are kept: `ends` has them in the order in which they ended. */
import { type Board, weigh } from "./board.js";
import { INLINE_BYTES_MAX, type TaskEnd } from "./requests.js";
import type { EndRow } from "./rows.js";

/** How long a result that no notice holds is kept beyond `endedMax`. */
const FETCH_MS = 10_000;

export function keepEnd(board: Board, end: TaskEnd): void {
  const { endedMax, endedMs } = board.limits;
  board.setEnd(end);
  if (board.ends.size === 1) board.wakeAt("forget", board.nowMs + endedMs);
  // Two for one: the limit may have been lowered.
  for (let rest = 2; rest > 0 && board.ends.size > endedMax; rest -= 1) {
    const oldest = board.ends.first() ?? "";
    if (isToBeFetched(board, oldest)) return;
    forget(board, oldest);
  }
}

function isToBeFetched(board: Board, id: string): boolean {
  const result = (board.ends.get(id) as EndRow)[3];
  return weigh(result) > INLINE_BYTES_MAX && board.nowMs - board.stand(id).sinceMs < FETCH_MS;
}

/** One alarm is set as long as there are ended tasks. */
export function forgetInTime(board: Board): void {
  for (let id = board.ends.first(); id !== undefined; id = board.ends.first()) {
    const untilMs = board.stand(id).sinceMs + board.limits.endedMs;
    if (untilMs > board.nowMs || board.isFull) return board.wakeAt("forget", untilMs);
    forget(board, id);
  }
}

function forget(board: Board, id: string): void {
  const { idempotencyKey } = board.task(id);
  if (idempotencyKey !== null) board.delete("keys", idempotencyKey);
  board.tasks.delete(id);
  board.ends.delete(id);
  for (const table of ["failures", "progress"]) board.drop(table, id);
}
