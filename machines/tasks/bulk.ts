/**
 * Redrives or cancels all tasks that match a filter. One decision handles what fits into a record (TK7); the client
 * repeats the request with the answer's `rest`, which keeps out tasks that were created or died after the first request.
 */
import type { Board } from "./board.js";
import { successorOf } from "./coalescing.js";
import { cancelTask, redriveTask } from "./creation.js";
import { matches, matching } from "./filters.js";
import type { RequestOf, TaskOutcome } from "./requests.js";

export function sweep(board: Board, request: RequestOf<"task.sweep">): TaskOutcome {
  const { action, filter, rest, limit } = request;
  const untilMs = rest?.untilMs ?? board.logMs;
  const isOpen = (id: string): boolean =>
    action === "cancel"
      ? board.row(id)[4] <= untilMs && board.end(id) === undefined
      : board.stand(id).sinceMs <= untilMs && successorOf(board, board.task(id)) === undefined;
  // Cancelling the newest first keeps a freed permit from starting a task that is about to be cancelled.
  const ids = Array.from(matching(board, filter, action === "cancel")).filter(isOpen);
  let [left, count] = [Math.min(ids.length, rest?.count ?? Infinity), 0];
  for (const id of ids) {
    if (left === 0 || count === limit || (count > 0 && board.isFull)) break;
    // An earlier one may have taken it along, as a blocked task does its helpers.
    if (board.has(id) && matches(board, id, filter) && isOpen(id)) {
      const outcome = action === "cancel" ? cancelTask(board, id, request) : redriveTask(board, id);
      if ("refusal" in outcome && count === 0) return outcome;
      if ("refusal" in outcome) break;
      count += 1;
    }
    left -= 1;
  }
  return { type: "task.swept", count, rest: left === 0 ? null : { untilMs, count: left } };
}
