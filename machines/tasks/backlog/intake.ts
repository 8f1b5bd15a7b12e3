/** Makes tasks of the rows that the feeder has read, and of those that a request names. */
import { isBefore } from "../../state/sorted-set.js";
import { type Board, weigh } from "../board.js";
import { addTask, startTask } from "../creation.js";
import { endTask } from "../ends.js";
import { findTask } from "../reading/find-task.js";
import { createLate } from "../late-arrivals.js";
import { type Task, type TaskRow, toTask } from "../rows.js";
import type { Position } from "../sequences.js";
import { INBOX, NO_CREATOR, NOT_CREATED, type Rejection, type StoredRow, type Taken } from "./contract.js";
import { notAdmittedMessage, takenMessage, UNREADABLE } from "./dead-letters.js";
import { placeNoneBefore } from "./inbox-order.js";
import { laneAt, setLane } from "./lanes.js";
import { declaredSpecOf, rowWithSpec } from "./late-declarations.js";
import { dueLaneFor, dueMsOf, laneFor, outboxRows, spill, take, untaken, wokenLaneFor } from "./outbox.js";
import { windowOf } from "./room.js";
import { advanceDelayed, positionOfRow } from "./stored-order.js";
import { laneOf, sharedTerms } from "./window.js";

/** The type of a dead letter whose row cannot be read, and has no lane that tells its type. */
const UNKNOWN_TYPE = "unreadable";
/** Leaves room for a suffix within the longest id. */
const DERIVED_ID_START_MAX = 480;

type Handler = (stored: StoredRow, task: Task, row: TaskRow) => boolean;

/** Takes the rows that `planReads` has chosen. Each lane's rows come in their order. */
export function admitRows(board: Board, rows: readonly StoredRow[]): Taken {
  return eachDeclaredRow(board, rows, true, (stored, task, row) => {
    const lane = laneAt(board, stored.lane);
    const isOverflow = lane?.sort === "overflow";
    const sort = isOverflow ? dueLaneFor(board, task, row) : null;
    const weight = windowOf(board).weightOf(row);
    if (isOverflow && sort === "overflow") {
      setLane(board, { ...lane, weight, blocked: sharedTerms(row[1], true) });
      return false;
    }
    const position = row[1]?.position;
    take(board, stored, {
      weight,
      after: stored.number,
      turn: board.token(),
      sinceMs: dueMsOf(task),
      ...(position && { position }),
    });
    if (sort === null) restore(board, task, row);
    else spill(board, sort, task, row);
    return true;
  });
}

/** Takes rows whose time has come: a delayed task joins its lane, and one that has waited too long expires at the root. */
export function wakeRows(board: Board, rows: readonly StoredRow[]): Taken {
  return eachDeclaredRow(board, rows, false, (stored, task, row) => {
    const isDelayed = laneAt(board, stored.lane)?.sort === "delayed";
    take(board, stored);
    const sort = isDelayed ? wokenLaneFor(board, task, row) : null;
    const position = row[1]?.position;
    if (sort !== null && position !== undefined) placeNoneBefore(board, position[0]);
    if (sort === null) restore(board, task, row);
    else spill(board, sort, task, row);
    return true;
  });
}

/**
 * Tells the sequences how far the delayed rows have woken. Due rows of the outbox that come before the table's `next`
 * row wake here, or a steady stream of new tasks would keep each other in the delayed lanes.
 */
export function markWoken(board: Board, next: StoredRow | null, untilMs: number): void {
  const first = next === null ? null : wakePositionOf(board, next);
  const unwritten = outboxRows(board)
    .filter((row) => laneAt(board, row.lane)?.sort === "delayed" && untaken(board, row) !== undefined)
    .map((row) => ({ row, position: wakePositionOf(board, row) }))
    .filter(({ position }) => first === null || isBefore(position, first))
    .toSorted((one, other) => (isBefore(one.position, other.position) ? -1 : 1));
  const due = unwritten.filter(({ position }) => position[0] <= untilMs).map(({ row }) => row);
  const { count } = wakeRows(board, due);
  advanceDelayed(board, unwritten[count]?.position ?? first);
}

/** Returns the place of a row in the order in which the table wakes its rows. */
function wakePositionOf(board: Board, { lane, number, id, task: row }: StoredRow): Position {
  if (row === null) return [board.nowMs, 0];
  const task = toTask(id, row);
  const waitMs = laneAt(board, lane)?.sort === "delayed" ? 0 : (task.waitMs ?? 0);
  return [Math.ceil(dueMsOf(task) + waitMs), number];
}

/** Creates the tasks of rows in the inbox, as `create` does. A task that is rejected becomes a dead letter. */
export function ingestRows(board: Board, rows: readonly StoredRow[]): Taken {
  const rejections: Rejection[] = [];
  const taken = eachRow(board, rows, (stored, { id, type, input, by, creator, ...task }, row) => {
    take(board, stored);
    const createdMs =
      task.createdMs === NOT_CREATED ? Math.min(stored.insertedMs ?? Infinity, board.nowMs) : task.createdMs;
    const wish = declaredSpecOf(board, id, row) ?? { ...row[1], id, type, input };
    const reject = (reason: string): boolean => {
      bury(board, id, [type, row[1], by, creator, createdMs, null, input], reason);
      rejections.push({ id, type, reason });
      return true;
    };
    if (stored.rejection !== undefined) return reject(stored.rejection);
    if (typeof wish === "string") return reject(wish);
    const outcome = createLate(board, wish, { by, creator, createdMs });
    if ("refusal" in outcome) return reject(`${outcome.refusal.message} (${outcome.refusal.code})`);
    if (outcome.type !== "task.known" || outcome.otherType === undefined) return true;
    const { idempotencyKey: _, ...terms } = row[1] ?? {};
    const reason = takenMessage(outcome.id, outcome.otherType);
    // A key may be what is taken. The id that the caller has got then leads to the dead task.
    const deadId = outcome.id === id ? `${id.slice(0, DERIVED_ID_START_MAX)}#${board.token()}` : id;
    bury(board, deadId, [type, terms, by, creator, createdMs, null, input], reason);
    rejections.push({ id: deadId, type, reason });
    return true;
  });
  for (const { id, task } of rows.slice(0, taken.count))
    if (task === null) rejections.push({ id, type: UNKNOWN_TYPE, reason: UNREADABLE });
  return { ...taken, rejections };
}

/** As `eachRow`, with a declaration that is new to a row. If that row now belongs in another lane, it moves there. */
function eachDeclaredRow(board: Board, rows: readonly StoredRow[], isInTurn: boolean, handle: Handler): Taken {
  return eachRow(board, rows, (stored, before, storedRow) => {
    const spec = declaredSpecOf(board, stored.id, storedRow);
    if (spec === undefined) return handle(stored, before, storedRow);
    const change = isInTurn ? { after: stored.number } : {};
    if (typeof spec === "string") {
      take(board, stored, change);
      bury(board, stored.id, storedRow, spec);
      return true;
    }
    const row = rowWithSpec(board, storedRow, spec);
    const task = toTask(stored.id, row);
    const isSameLane = laneOf(task.type, row[1]) === laneOf(task.type, storedRow[1]);
    if (isSameLane && task.delayMs === before.delayMs) return handle(stored, task, row);
    take(board, stored, change);
    const sort = laneFor(board, task, row);
    if (sort === null) restore(board, task, row);
    else spill(board, sort, task, row);
    return true;
  });
}

/** `handle` returns false if the row's lane has no room. The lane's later rows then stay, too (BKL3). */
function eachRow(board: Board, rows: readonly StoredRow[], handle: Handler): Taken {
  const full = new Set<number>();
  let count = 0;
  for (const stored of rows) {
    if (count > 0 && board.isFull) break; // TK7
    count += 1;
    if (full.has(stored.lane) || untaken(board, stored) === undefined) continue; // BKL2
    if (stored.task === null) buryUnreadable(board, stored);
    else if (handle(stored, toTask(stored.id, stored.task), withPosition(stored, stored.task)))
      board.count(weigh(stored.task[6]) / 4);
    else full.add(stored.lane);
  }
  return { count, full: [...full] };
}

function withPosition(stored: StoredRow, row: TaskRow): TaskRow {
  const position = stored.lane === INBOX ? undefined : positionOfRow(stored);
  if (position === undefined || position === row[1]?.position) return row;
  const [type, terms, ...rest] = row;
  return [type, { ...terms, position }, ...rest];
}

/** A schedule may have taken the id meanwhile, because its ticks do not look into the backlog. */
function restore(board: Board, task: Task, row: TaskRow): void {
  if (!board.has(task.id)) startTask(board, task, row[1]);
}

/** Brings a task to the root out of turn. */
export function pullToStart(board: Board, stored: StoredRow): void {
  const { id } = stored;
  if (stored.task === null) return buryUnreadable(board, stored);
  take(board, stored);
  const spec = declaredSpecOf(board, id, stored.task);
  if (typeof spec === "string") return bury(board, id, stored.task, spec);
  const row = spec === undefined ? stored.task : rowWithSpec(board, stored.task, spec);
  restore(board, toTask(id, row), row);
}

/** Brings a row's task to the root without offering it to a worker. The caller ends or reschedules it at once. */
export function pullToEnd(board: Board, stored: StoredRow): void {
  if (stored.task === null) return buryUnreadable(board, stored);
  take(board, stored);
  if (!board.has(stored.id)) addTask(board, toTask(stored.id, stored.task), stored.task[1], null);
  board.count(weigh(stored.task[6]) / 4);
}

function buryUnreadable(board: Board, stored: StoredRow): void {
  const type = laneAt(board, stored.lane)?.type ?? UNKNOWN_TYPE;
  take(board, stored);
  bury(board, stored.id, [type, null, null, NO_CREATOR, board.nowMs, null], UNREADABLE);
}

/** Keeps a task that was not admitted as a dead one, unless its id is taken. */
export function bury(board: Board, id: string, row: TaskRow, reason: string): void {
  if (findTask(board, id).place !== "absent") return;
  addTask(board, toTask(id, row), row[1], null);
  // Only a running task can die.
  board.move(id, "task.claimed");
  endTask(board, id, { state: "dead", message: notAdmittedMessage(reason) });
}
