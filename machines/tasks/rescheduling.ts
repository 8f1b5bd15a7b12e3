/** Gives a delayed task another due time. It then waits where a new one would: in memory, or in the backlog. */
import { spokenDuration } from "../state/spoken-duration.js";
import type { StoredRow } from "./backlog/contract.js";
import { pullToEnd } from "./backlog/intake.js";
import { withGivenDelay } from "./backlog/late-declarations.js";
import { mustSpillDelayed, spillDelayed } from "./backlog/retries.js";
import { type Board, weigh } from "./board.js";
import { wakeWhenDue } from "./creation.js";
import type { RequestOf, TaskAnswer } from "./requests.js";
import { rememberRetrying } from "./retrying.js";
import { handlerWaitMs } from "./revoked-claims.js";
import { toTaskRow } from "./rows.js";
import { leaveSequence, sequenceOf } from "./sequences.js";
import { setDueTime } from "./waits.js";

type Reschedule = RequestOf<"task.reschedule">;

export const NOT_RESCHEDULED: TaskAnswer = { type: "task.rescheduled", isChanged: false };

/** `stored` is the task's row, if it waits in a delayed lane of the backlog. */
export function rescheduleTask(board: Board, request: Reschedule, stored?: StoredRow): TaskAnswer {
  const { task: id, delayMs = 0, runAtMs, reason, by } = request;
  if (stored !== undefined) pullToEnd(board, stored);
  if (!board.has(id) || board.stand(id).state !== "delayed") return NOT_RESCHEDULED;
  const dueMs = Math.max(board.nowMs, runAtMs ?? board.nowMs + delayMs);
  rewriteDelay(board, id, dueMs, runAtMs !== undefined && runAtMs > board.nowMs);
  setDueTime(board, id, dueMs);
  const message = `${board.actor(by)} made it due in ${spokenDuration(dueMs - board.nowMs)}`;
  board.note("task.rescheduled", id, null, { message: reason === "" ? message : `${message}: ${reason}` });
  const task = board.task(id);
  const { attempts, sinceMs } = board.stand(id);
  rememberRetrying(board, task, attempts, dueMs);
  const handlerEndMs = sinceMs + handlerWaitMs(board, task); // TK18
  const alarm = board.alarmOf("due", id);
  board.wake(alarm, null);
  if (handlerEndMs > dueMs) board.wakeAt(alarm, handlerEndMs);
  else if (mustSpillDelayed(board, task, dueMs)) spillDelayed(board, task, dueMs);
  else wakeWhenDue(board, id, dueMs);
  return { type: "task.rescheduled", isChanged: true };
}

/** Gives the task the terms of one that was created for this time. A redrive, a sequence and the backlog read them. */
function rewriteDelay(board: Board, id: string, dueMs: number, isDate: boolean): void {
  const task = board.task(id);
  const before = board.row(id);
  const { hasDate: _hasDate, position: _position, ...kept } = before[1] ?? {};
  const delayMs = Math.max(0, dueMs - task.createdMs);
  const terms = withGivenDelay({
    ...kept,
    delayMs,
    ...(isDate && { hasDate: true }),
    ...(sequenceOf(kept) !== null && { position: [Math.ceil(dueMs), board.token()] }),
  });
  const row = toTaskRow(task, terms, null);
  leaveSequence(board, id, before);
  board.add(id, row);
  board.count(weigh(row)); // TK7
}
