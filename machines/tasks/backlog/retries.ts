/**
 * Moves a task that waits for a retry to the backlog, and back.
 *
 * Its row is that of a task which is delayed until the retry, and an older root runs it as one. The term `retried` has
 * the task's history, and the terms that the row has replaced.
 */
import { type Board, weigh } from "../board.js";
import { countUnfinished } from "../reserve.js";
import { type Retried, type Task, type TaskRow, toStand, toStandRow, toTask, toTaskRow } from "../rows.js";
import { sequenceOf } from "../sequences.js";
import { spill } from "./outbox.js";
import { hasRoomForDelayed } from "./room.js";
import { mayLeaveRoot } from "./window.js";

/** Call it while the failed attempt still counts as running. */
export function mustSpillRetry(board: Board, { id, type, creator, createdMs }: Task, dueMs: number): boolean {
  if (board.window === null || hasRoomForDelayed(board, type)) return false;
  // An older root would end a redriven task in the wrong round, and a blocked task ends its helper without a lookup.
  if (board.stand(id).round > 0 || board.get("blocks", id) !== undefined) return false;
  return createdMs < dueMs && mayLeaveRoot(board.row(id)[1], creator);
}

/** The task has just become delayed. Its followers and its actor keep waiting for it. */
export function spillRetry(board: Board, task: Task, dueMs: number): void {
  const { id, type, idempotencyKey } = task;
  const row = retryRowOf(board, task, dueMs);
  board.window?.moved(board.row(id), "delayed", null);
  board.remove(id);
  countUnfinished(board, type, -1);
  for (const table of ["failures", "progress", "interrupted"]) board.drop(table, id);
  if (idempotencyKey !== null && board.get("keys", idempotencyKey) === id) board.delete("keys", idempotencyKey);
  spill(board, "delayed", toTask(id, row), row);
  board.count(weigh(row)); // TK7
}

function retryRowOf(board: Board, task: Task, dueMs: number): TaskRow {
  const { delayMs, hasDate, position, ...terms } = board.row(task.id)[1] ?? {};
  const progress = board.progress(task.id);
  const retried: Retried = {
    stand: toStandRow(board.stand(task.id)),
    failures: board.failures(task.id),
    ...(progress !== undefined && { progress }),
    ...(delayMs !== undefined && { delayMs }),
    ...(hasDate !== undefined && { hasDate }),
    ...(position !== undefined && { position }),
  };
  const place = sequenceOf(terms) !== null && { position: [Math.ceil(dueMs), board.token()] as const };
  return toTaskRow(task, { ...terms, ...place, delayMs: dueMs - task.createdMs, retried }, null);
}

/** Adds a row to the root's tasks. The row of a retry brings its history back. */
export function addRow(board: Board, id: string, row: TaskRow): void {
  if (row[1]?.retried === undefined) return board.add(id, row);
  const { retried, delayMs: _untilRetryMs, ...terms } = row[1];
  const { stand, failures, progress, ...ownTerms } = retried;
  board.add(id, toTaskRow(toTask(id, row), { ...terms, ...ownTerms }, null));
  board.setStand(id, toStand(stand));
  board.set("failures", id, failures);
  if (progress !== undefined) board.set("progress", id, progress);
  board.count(weigh(retried)); // TK7
}
