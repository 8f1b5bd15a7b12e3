/**
 * Keeps a repeated `create` from running a task again whose record a bound has deleted early. Without a backlog, a busy
 * queue reaches `endedMax` or `endedBytesMax` within seconds.
 *
 * The id of such a task is _spent_ until `endedMs` after its end, and so is its idempotency key. `spent ids` has a small
 * row for each, and `spent keys` leads from keys to ids. Ids that the library has generated are not kept.
 */
import type { Board } from "./board.js";
import { isStepTask } from "./owners.js";
import type { TaskRefusal } from "./refusals.js";
import type { TaskRow } from "./rows.js";

type SpentRow = readonly [type: string, endedAtMs: number, key: string | null];

/** The task that has had an id or a key. */
export interface SpentTask {
  readonly id: string;
  readonly type: string;
}

export const SPENT_ALARM = "spent";

const IDS = "spent ids";
const KEYS = "spent keys";
/** At this number, new tasks with an id or a key are rejected. */
const SPENT_MAX = 1_000_000;
/** Lets one decision delete many rows. */
const SWEEP_DELAY_MS = 1_000;

/** Call it before a bound deletes an ended task. */
export function keepId(board: Board, id: string): void {
  if (board.window !== null || !hasCallersName(id, board.row(id))) return;
  const [type, terms] = board.row(id);
  const key = terms?.idempotencyKey ?? null;
  const row: SpentRow = [type, board.stand(id).sinceMs, key];
  if (isOver(board, row)) return;
  freeId(board, id);
  if (board.size(IDS) === 0) board.wakeAt(SPENT_ALARM, untilMsOf(board, row) + SWEEP_DELAY_MS);
  board.set(IDS, id, row);
  if (key !== null) board.set(KEYS, key, id);
}

function hasCallersName(id: string, [type, terms, , creator]: TaskRow): boolean {
  if (typeof terms?.idempotencyKey === "string") return true;
  if (id.startsWith(`${Number(creator).toString(36)}.`) || isStepTask(id, type)) return false;
  return (terms?.isUnnamed ?? terms?.link ?? terms?.actor) === undefined;
}

/** Returns the deleted task that still holds this id or key. */
export function findSpent(board: Board, id: string, key: string | null): SpentTask | undefined {
  if (board.size(IDS) === 0) return undefined;
  const idOfKey = key === null ? undefined : (board.get(KEYS, key) as string | undefined);
  return spentTask(board, id) ?? (idOfKey === undefined ? undefined : spentTask(board, idOfKey));
}

function spentTask(board: Board, id: string): SpentTask | undefined {
  const row = board.get(IDS, id) as SpentRow | undefined;
  if (row === undefined || isOver(board, row)) return undefined;
  const [type] = row;
  return { id, type };
}

/** Returns the answer to a request about a task of which only the id is left, or null for any other id. */
export function spentRefusal(board: Board, id: string): TaskRefusal | null {
  if (spentTask(board, id) === undefined) return null;
  const message = `task ${id} has ended, and only its id is still kept: to keep results for longer, raise endedMax and endedBytesMax, or use PostgreSQL`;
  return { code: "UNKNOWN_TASK", message, details: { id } };
}

/** Lets a new task take this id, and the key that was kept with it. Returns whether the id was spent. */
export function freeId(board: Board, id: string): boolean {
  const row = board.get(IDS, id) as SpentRow | undefined;
  if (row === undefined) return false;
  const [, , key] = row;
  if (key !== null && board.get(KEYS, key) === id) board.delete(KEYS, key);
  board.delete(IDS, id);
  return !isOver(board, row);
}

/** One alarm is set as long as there are spent ids. */
export function forgetSpent(board: Board): void {
  const table = board.table(IDS);
  for (let id = table.first(); id !== undefined; id = table.first()) {
    const untilMs = untilMsOf(board, table.get(id) as SpentRow);
    if (untilMs > board.nowMs) return board.wakeAt(SPENT_ALARM, untilMs + SWEEP_DELAY_MS);
    if (board.isFull) return board.wake(SPENT_ALARM, 0); // TK7
    freeId(board, id);
  }
}

/** Returns why a new task is rejected whose id could not be kept, or null. */
export function refuseWhileSpent(board: Board, id: string, row: TaskRow): TaskRefusal | null {
  if (board.size(IDS) < SPENT_MAX || !hasCallersName(id, row)) return null;
  const message = `the ids of ${SPENT_MAX} ended tasks are kept, which is the limit: try again later, lower endedMs, or use PostgreSQL`;
  return { code: "TOO_MANY_TASKS", message, details: {} };
}

function untilMsOf(board: Board, [, endedAtMs]: SpentRow): number {
  return board.past(endedAtMs) + board.limits.endedMs;
}

function isOver(board: Board, row: SpentRow): boolean {
  return untilMsOf(board, row) <= board.nowMs;
}
