/**
 * Moves a task that waits for a retry, or was snoozed, rescheduled or redriven, to the backlog, and back.
 *
 * Its row is that of a task which is delayed until the retry. The term `retried` has the task's history, and the
 * terms that the row has replaced.
 */
import { type Board, weigh } from "../board.js";
import { countUnfinished } from "../limits/reserve.js";
import { type Retried, type Task, type TaskRow, toStand, toStandRow, toTask, toTaskRow } from "../rows.js";
import { sequenceOf } from "../sequences.js";
import type { LaneSort } from "./contract.js";
import { placeNoneBefore } from "./inbox-order.js";
import { delayedLaneFor, laneFor, spill } from "./outbox.js";
import { hasRoomForDelayed } from "./room.js";
import { mayLeaveRoot } from "./window.js";

/** Call it while the failed attempt still counts as running. */
export function mustSpillRetry(board: Board, task: Task, dueMs: number): boolean {
  return maySpill(board, task, dueMs) && !hasRoomForDelayed(board, task.type);
}

/** As `mustSpillRetry`, for a task that counts from its new due time, and so belongs behind the due rows of its type. */
export function mustSpillDelayed(board: Board, task: Task, dueMs: number): boolean {
  return maySpill(board, task, dueMs) && delayedLaneFor(board, task) !== null;
}

function maySpill(board: Board, task: Task, dueMs: number): boolean {
  // A blocked task ends its helper without a lookup, and only a row with a delay can bring a history back.
  return hasBacklogFor(board, task) && board.get("blocks", task.id) === undefined && task.createdMs < dueMs;
}

/** Whether a task in memory is of a kind that can wait in the backlog. */
export function hasBacklogFor(board: Board, { id, creator }: Task): boolean {
  const [, terms] = board.row(id);
  return board.window !== null && mayLeaveRoot(terms, creator);
}

/** The task is delayed until `dueMs`, and has no alarm. One that has never run or ended has no history to keep. */
export function spillDelayed(board: Board, task: Task, dueMs: number): void {
  const { token, round } = board.stand(task.id);
  const row = token === null && round === 0 ? board.row(task.id) : retryRowOf(board, task, dueMs);
  moveToLane(board, task, "delayed", row);
}

/** A task that was just redriven waits where a new one would. Returns false if that is in memory. */
export function spillRedriven(board: Board, task: Task): boolean {
  const { dueMs } = board.stand(task.id);
  if (!maySpill(board, task, dueMs)) return false;
  const row = retryRowOf(board, task, dueMs);
  const sort = laneFor(board, toTask(task.id, row), row);
  if (sort === null) return false;
  const [, terms] = row;
  if (sort !== "delayed" && terms?.position !== undefined) placeNoneBefore(board, dueMs);
  moveToLane(board, task, sort, row);
  return true;
}

/** The task's followers and its actor keep waiting for it. */
function moveToLane(board: Board, { id, type, idempotencyKey }: Task, sort: LaneSort, row: TaskRow): void {
  board.window?.moved(board.row(id), "delayed", null);
  board.remove(id);
  countUnfinished(board, type, -1);
  for (const table of ["failures", "progress", "interrupted"]) board.drop(table, id);
  if (idempotencyKey !== null && board.get("keys", idempotencyKey) === id) board.delete("keys", idempotencyKey);
  spill(board, sort, toTask(id, row), row);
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
  if (failures.length > 0) board.set("failures", id, failures);
  if (progress !== undefined) board.set("progress", id, progress);
  board.count(weigh(retried)); // TK7
}
