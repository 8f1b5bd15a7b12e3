/**
 * How long ended tasks are kept: `ends` has them in the order in which they ended.
 *
 * A dead task that leaves `ends` moves whole into `dead`, and its idempotency key into `dead keys`. There it has limits
 * of its own, so successes cannot evict it.
 *
 * A bound that deletes a task early keeps its id: see `spent-ids.ts`. For dead tasks, see `dead-bound.ts`.
 *
 * A task that is to be forgotten while an actor holds it moves whole into `kept`, until the actor releases it.
 *
 * With a backlog, memory has only the latest ended tasks, and the root purges the others. A task that memory forgets
 * leaves a tombstone, so that its record goes too (BKL5).
 */
import { markDeleted } from "../backlog/records.js";
import { type Board, weigh } from "../board.js";
import { forgetLatest } from "../coalescing.js";
import { countDeath, forgetDeathsIfRoom } from "./dead-bound.js";
import { countBytes, oldestBeyondBytes, uncountBytes } from "./ended-bytes.js";
import { holdOf } from "../holds.js";
import { INLINE_BYTES_MAX, type TaskEnd } from "../requests.js";
import { type DeadRow, type EndRow, toStand } from "../rows.js";
import { keepId } from "../spent-ids.js";

/** How long a result that no notice holds is kept beyond `endedMax`. */
export const FETCH_MS = 10_000;

export function keepEnd(board: Board, end: TaskEnd, startedMs: number | null): void {
  const { endedMax, endedMs, deadMs } = board.limits;
  board.setEnd(end, startedMs);
  countBytes(board, end);
  if (end.state === "dead") countDeath(board, end.id);
  else keepWithinBytes(board, end.id);
  if (end.state === "dead" && deadMs < endedMs) return evict(board, end.id);
  if (board.ends.size === 1) board.wakeAt("forget", board.nowMs + endedMs);
  // Two for one: the limit may have been lowered.
  for (let rest = 2; rest > 0 && board.ends.size > endedMax; rest -= 1) {
    const oldest = board.ends.first() ?? "";
    if (isToStay(board, oldest)) return;
    if (board.stand(oldest).state !== "dead") keepId(board, oldest);
    evict(board, oldest);
  }
}

/** Forgets the oldest large tasks: two in any case, and more while the decision has room. */
function keepWithinBytes(board: Board, newest: string): void {
  for (let count = 0; count < 2 || !board.isFull; count += 1) {
    const id = oldestBeyondBytes(board);
    if (id === undefined || id === newest) return;
    const end = board.kept.get(id) === undefined ? board.endRow(id) : undefined;
    if (end === undefined) {
      uncountBytes(board, id);
      continue;
    }
    const isHeld = holdOf(board, id) !== undefined;
    if ((isHeld && board.isFull) || mayBeFetched(board, end)) return;
    keepId(board, id);
    const row = wholeRow(board, id, end);
    removeEnded(board, id);
    if (isHeld) keep(board, id, row);
  }
}

/** Its creator may still have to fetch the result, or moving it would overfill the record. */
function isToStay(board: Board, id: string): boolean {
  const isMoved = holdOf(board, id) !== undefined || board.stand(id).state === "dead";
  return (isMoved && board.isFull) || mayBeFetched(board, board.ends.get(id) as EndRow);
}

function mayBeFetched(board: Board, [stand, , , result]: EndRow): boolean {
  return weigh(result) > INLINE_BYTES_MAX && board.nowMs - board.past(toStand(stand).sinceMs) < FETCH_MS;
}

/** One alarm is set as long as there are ended tasks. */
export function forgetInTime(board: Board): void {
  // In a stored log, release 0.1.0 may have dropped the alarm for the dead.
  forgetDead(board);
  for (let id = board.ends.first(); id !== undefined; id = board.ends.first()) {
    const untilMs = board.past(board.stand(id).sinceMs) + board.limits.endedMs;
    if (untilMs > board.nowMs || board.isFull) return board.wakeAt("forget", untilMs);
    evict(board, id);
  }
}

function evict(board: Board, id: string): void {
  const key = board.row(id)[1]?.idempotencyKey ?? null;
  const end = board.ends.get(id) as EndRow;
  // In a stored log, release 0.1.0 may have reused the id.
  dropDead(board, id);
  if (end[0][0] === "dead") archive(board, id, end, key);
  else {
    forgetLatest(board, id, board.row(id));
    expire(board, id);
    if (holdOf(board, id) !== undefined) keep(board, id, wholeRow(board, id, end));
  }
  dropEnded(board, id, key);
}

/** Deletes an ended task that no actor holds, wherever it is. */
export function forgetTask(board: Board, id: string): void {
  removeEnded(board, id);
  markDeleted(board, id);
}

/** Removes an ended task that no actor holds from all tables of the log. */
export function removeEnded(board: Board, id: string): void {
  const row = board.row(id);
  const isArchived = board.archived(id) !== undefined;
  uncountBytes(board, id);
  dropDead(board, id);
  board.drop("kept", id);
  if (isArchived) return;
  forgetLatest(board, id, row);
  dropEnded(board, id, row[1]?.idempotencyKey ?? null);
}

function dropEnded(board: Board, id: string, key: string | null): void {
  if (key !== null && board.get("keys", key) === id) board.delete("keys", key);
  board.tasks.delete(id);
  board.ends.delete(id);
  for (const table of ["failures", "progress", "interrupted"]) board.drop(table, id);
}

/** Call it when a task's retention is over. One that an actor holds keeps its record. */
function expire(board: Board, id: string): void {
  uncountBytes(board, id);
  if (holdOf(board, id) === undefined) markDeleted(board, id);
}

function keep(board: Board, id: string, row: DeadRow): void {
  board.kept.set(id, row);
  board.count(weigh(row));
}

function wholeRow(board: Board, id: string, end: EndRow): DeadRow {
  const head = [board.row(id), end, board.failures(id)] as const;
  const progress = board.progress(id);
  return progress === undefined ? head : [...head, progress];
}

function archive(board: Board, id: string, end: EndRow, key: string | null): void {
  const row = wholeRow(board, id, end);
  board.dead.set(id, row);
  board.count(weigh(row));
  if (key !== null) board.set("dead keys", key, id);
  forgetDead(board);
}

/** One alarm is set as long as there are archived tasks. */
export function forgetDead(board: Board): void {
  const { deadMs, deadMax } = board.limits;
  for (let id = board.dead.first(); id !== undefined; id = board.dead.first()) {
    const diedMs = toStand((board.dead.get(id) as DeadRow)[1][0]).sinceMs;
    const untilMs = board.dead.size > deadMax ? board.nowMs : board.past(diedMs) + deadMs;
    if (untilMs > board.nowMs || board.isFull) return board.wakeAt("dead", untilMs);
    if (board.dead.size > deadMax) keepId(board, id);
    expire(board, id);
    if (holdOf(board, id) !== undefined) keep(board, id, board.dead.get(id) as DeadRow);
    dropDead(board, id);
    forgetDeathsIfRoom(board);
  }
}

function dropDead(board: Board, id: string): void {
  const row = board.dead.get(id) as DeadRow | undefined;
  if (row === undefined) return;
  const key = row[0][1]?.idempotencyKey ?? null;
  if (key !== null && board.get("dead keys", key) === id) board.delete("dead keys", key);
  forgetLatest(board, id, row[0]);
  board.dead.delete(id);
}

/** Prepares an ended task for a redrive: its record no longer counts, and an archived one moves back. */
export function restore(board: Board, id: string): void {
  const row = board.archived(id);
  markDeleted(board, id);
  uncountBytes(board, id);
  if (row === undefined) return;
  const [task, end, failures] = row;
  const key = task[1]?.idempotencyKey ?? null;
  dropDead(board, id);
  board.drop("kept", id);
  board.add(id, task);
  board.ends.set(id, end);
  board.count(weigh(row));
  if (failures.length > 0) board.set("failures", id, failures);
  if (key !== null && board.get("keys", key) === undefined) board.set("keys", key, id);
}
