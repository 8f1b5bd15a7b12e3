/** How long ended tasks are kept: `ends` has them in the order in which they ended. */
import { type Board, weigh } from "./board.js";
import { INLINE_BYTES_MAX } from "./requests.js";
import type { EndRow } from "./rows.js";

/** How long a result that no notice holds is kept beyond `endedMax`. */
const FETCH_MS = 10_000;

export function keepEnd(board: Board, id: string, end: EndRow): void {
  const { endedMax, endedMs } = board.limits;
  board.set("ends", id, end);
  if (board.size("ends") === 1) board.wakeAt("forget", board.nowMs + endedMs);
  // Two for one: the limit may have been lowered.
  for (let rest = 2; rest > 0 && board.size("ends") > endedMax; rest -= 1) {
    const oldest = board.first("ends") ?? "";
    if (isToBeFetched(board, oldest)) return;
    forget(board, oldest);
  }
}

function isToBeFetched(board: Board, id: string): boolean {
  const result = (board.get("ends", id) as EndRow)[2];
  return weigh(result) > INLINE_BYTES_MAX && board.nowMs - board.stand(id).sinceMs < FETCH_MS;
}

/** One alarm is set as long as there are ended tasks. */
export function forgetInTime(board: Board): void {
  for (let id = board.first("ends"); id !== undefined; id = board.first("ends")) {
    const untilMs = board.stand(id).sinceMs + board.limits.endedMs;
    if (untilMs > board.nowMs || board.isFull) return board.wakeAt("forget", untilMs);
    forget(board, id);
  }
}

function forget(board: Board, id: string): void {
  const { idempotencyKey } = board.task(id);
  if (idempotencyKey !== null) board.delete("keys", idempotencyKey);
  for (const table of ["tasks", "stands", "ends"]) board.delete(table, id);
  for (const table of ["failures", "progress"]) board.drop(table, id);
}
