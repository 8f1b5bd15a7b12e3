/**
 * The changes that the backlog's table does not have yet: new rows, and receipts for rows that are to be deleted.
 *
 * `backlog outbox` has the new rows by task id, `backlog keys` their ids by idempotency key, `backlog receipts` the lane
 * of each taken row by its number, and `backlog` the last number that was written and the bytes of the outbox.
 */
import { type Board, weigh } from "../board.js";
import type { Task, TaskRow } from "../rows.js";
import { INBOX, type LaneSort, type NewRow, OUTBOX, type Pending, type Receipt, type StoredRow } from "./contract.js";
import {
  allLanes,
  countDueLanes,
  findLane,
  hasKeys,
  type Lane,
  laneAt,
  mayOpenLane,
  openLane,
  setLane,
} from "./lanes.js";
import { hasRoom, hasRoomForDelayed, windowOf } from "./room.js";
import { addDelayed, addToLane, hasEarlierDelayed, takeFromLane } from "./stored-order.js";
import { groupOf } from "./window.js";

type OutboxRow = readonly [number: number, lane: number, wakeMs: number | null, task: TaskRow];

const KEYS = "backlog keys";
const RECEIPTS = "backlog receipts";
const STATE = "backlog";
/** Beyond this, new tasks wait for the table. */
const OUTBOX_BYTES_MAX = 4_194_304;
/** About what a row takes besides its input. */
const ROW_BYTES = 512;

export function dueMsOf({ createdMs, delayMs }: Task): number {
  return createdMs + delayMs;
}

/** Returns the sort of lane in which a task has to wait, or null if it stays at the root. */
export function laneFor(board: Board, task: Task, row: TaskRow): LaneSort | null {
  if (task.delayMs > 0 && dueMsOf(task) > board.nowMs) return delayedLaneFor(board, task);
  const sort = wokenLaneFor(board, task, row);
  const position = row[1]?.position;
  // TK14: it joins its lane after the delayed rows that were due before it.
  return sort !== null && position !== undefined && hasEarlierDelayed(board, position, board.nowMs) ? "delayed" : sort;
}

/** As `laneFor`, for a task that cannot start yet. If it became due in memory, it would overtake the rows of its type. */
export function delayedLaneFor(board: Board, { type }: Task): LaneSort | null {
  return hasRoomForDelayed(board, type) && countDueLanes(board, type) === 0 ? null : "delayed";
}

/** As `laneFor`, for a due task that is not behind any delayed row. */
export function wokenLaneFor(board: Board, task: Task, row: TaskRow): LaneSort | null {
  if (hasKeys(task) && findLane(board, "overflow", row) !== undefined) return "overflow"; // BKL3
  return dueLaneFor(board, task, row);
}

/** As `laneFor`, for a due task that is not behind any in an overflow. */
export function dueLaneFor(board: Board, task: Task, row: TaskRow): LaneSort | null {
  if (findLane(board, "due", row) !== undefined) return "due"; // BKL3
  const [type, terms] = row;
  const candidate = { task, group: groupOf(type, terms), weight: windowOf(board).weightOf(row) };
  if (hasRoom(board, candidate, countDueLanes(board, type) > 0)) return null;
  return !hasKeys(task) || mayOpenLane(board, type, terms) ? "due" : "overflow";
}

/** Appends a task to its lane. */
export function spill(board: Board, sort: LaneSort, task: Task, row: TaskRow): void {
  const dueMs = dueMsOf(task);
  const lane = findLane(board, sort, row) ?? openLane(board, sort, row, dueMs);
  const wakeMs = sort === "delayed" ? dueMs : task.waitMs === null ? null : dueMs + task.waitMs;
  const rate = sort === "due" && task.rateLimit !== null && { newestRate: [task.rateLimit, task.createdMs] as const };
  if (sort === "delayed") addDelayed(board, row, dueMs);
  const order = sort !== "delayed" && addToLane(board, lane, row);
  setLane(board, { ...lane, ...rate, ...order, count: lane.count + 1 });
  board.set(OUTBOX, task.id, [board.token(), lane.number, wakeMs, row] satisfies OutboxRow);
  if (task.idempotencyKey !== null) board.set(KEYS, task.idempotencyKey, task.id);
  board.set(STATE, "bytes", numberOf(board, "bytes") + bytesOf(row));
}

/** Finds a task in the outbox, or among the rows that were read for this decision (BKL1). */
export function rowById(board: Board, id: string): StoredRow | undefined {
  if (board.window === null) return undefined;
  const own = board.get(OUTBOX, id) as OutboxRow | undefined;
  return untaken(board, own && toNewRow(id, own)) ?? untaken(board, board.loaded?.byId.get(id));
}

export function rowByKey(board: Board, key: string): StoredRow | undefined {
  const id = board.get(KEYS, key) as string | undefined;
  const own = id === undefined ? undefined : rowById(board, id);
  return own?.task?.[1]?.idempotencyKey === key ? own : untaken(board, board.loaded?.byKey.get(key));
}

export function untaken<Row extends StoredRow>(board: Board, row: Row | undefined): Row | undefined {
  return row === undefined || board.get(RECEIPTS, receiptKey(row.lane, row.number)) !== undefined ? undefined : row;
}

/** Removes a row from its lane. The caller makes a task of it, or spills it again. */
export function take(board: Board, { lane: number, ...row }: StoredRow, change?: Partial<Lane>): void {
  board.set(RECEIPTS, receiptKey(number, row.number), number); // BKL2
  const lane = laneAt(board, number);
  if (lane === undefined) return;
  takeFromLane(board, lane, row.task);
  setLane(board, { ...lane, ...change, count: lane.count - 1, blocked: null });
}

export function isPending(board: Board, deferredReceipts: number): boolean {
  return board.size(OUTBOX) > 0 || board.size(RECEIPTS) > deferredReceipts;
}

export function isOutboxFull(board: Board): boolean {
  return numberOf(board, "bytes") > OUTBOX_BYTES_MAX;
}

export function pendingOf(board: Board): Pick<Pending, "flushed" | "rows" | "receipts"> {
  return {
    flushed: numberOf(board, "flushed"),
    rows: outboxRows(board),
    receipts: Array.from(board.entries(RECEIPTS), ([key, lane]): Receipt => [lane as number, Math.abs(Number(key))]),
  };
}

export function markWritten(board: Board, flushed: number, receipts: readonly Receipt[]): void {
  let bytes = 0;
  for (const { number, id, task } of outboxRows(board)) {
    if (number > flushed) {
      bytes += bytesOf(task);
      continue;
    }
    const key = task[1]?.idempotencyKey ?? null;
    if (key !== null && board.get(KEYS, key) === id) board.delete(KEYS, key);
    board.delete(OUTBOX, id);
  }
  for (const [lane, number] of receipts) board.delete(RECEIPTS, receiptKey(lane, number));
  board.set(STATE, "bytes", bytes);
  board.set(STATE, "flushed", flushed);
}

/** The table has no rows of these lanes, or of any if none are named. So only their rows in the outbox count. */
export function recount(board: Board, numbers?: readonly number[]): void {
  const counts = new Map<number, number>();
  for (const row of outboxRows(board))
    if (untaken(board, row) !== undefined) counts.set(row.lane, (counts.get(row.lane) ?? 0) + 1);
  const lanes = numbers?.flatMap((number) => laneAt(board, number) ?? []) ?? allLanes(board);
  for (const lane of lanes) setLane(board, { ...lane, count: counts.get(lane.number) ?? 0 });
}

/**
 * The table has no rows. Returns its new position, which no table has had: one that the log used before may come back
 * with its rows, and must not fit then. The position is negative, so that all rows of the outbox are above it.
 */
export function reset(board: Board): number {
  const flushed = -board.token();
  recount(board);
  board.set(STATE, "flushed", flushed);
  return flushed;
}

export function outboxRows(board: Board): readonly NewRow[] {
  return Array.from(board.entries(OUTBOX), ([id, row]) => toNewRow(id, row as OutboxRow));
}

function toNewRow(id: string, [number, lane, wakeMs, task]: OutboxRow): NewRow {
  return { number, lane, id, task, wakeMs };
}

/** The inbox numbers its rows independently. */
function receiptKey(lane: number, number: number): string {
  return String(lane === INBOX ? -number : number);
}

function numberOf(board: Board, name: "bytes" | "flushed"): number {
  return (board.get(STATE, name) as number | undefined) ?? 0;
}

function bytesOf(row: TaskRow): number {
  return ROW_BYTES + weigh(row[6]) + weigh(row[1]?.retried);
}
