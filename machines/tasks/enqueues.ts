/**
 * Creates the tasks that actors enqueue and do not wait for. `handoffs.ts` sees to it that each arrives once.
 * No caller is left to reject, so a task that cannot be created is kept as a dead one.
 */
import { NO_CREATOR } from "./backlog/contract.js";
import { bury } from "./backlog/intake.js";
import { rowById, rowByKey } from "./backlog/outbox.js";
import { type Board, weigh } from "./board.js";
import { addTask, createTask, idOfKey } from "./creation.js";
import { endEarly } from "./ends.js";
import type { TaskRefusal } from "./refusals.js";
import type { EnqueuedTask, TaskWish } from "./requests.js";
import { type TaskRow, termsOf, toTask } from "./rows.js";
import { serialLimitOf } from "./sequences.js";

/** Returns the refusal if the task has to wait for room. */
export function enqueueOne(board: Board, { id: ownId, atMs, task, refusal: given }: EnqueuedTask): TaskRefusal | null {
  const wish = { ...task, id: task.id === "" ? ownId : task.id };
  // Debounced calls that arrive late must still collapse, so their delay begins now.
  const createdMs = wish.debounce === undefined ? Math.min(atMs, board.nowMs) : board.nowMs;
  const dueMs = Math.max(wish.runAtMs ?? 0, createdMs + (wish.debounce?.delayMs ?? wish.delayMs ?? 0));
  const expiresMs = dueMs + (wish.waitMs ?? Infinity);
  board.count(weigh(wish.input));
  if (expiresMs <= board.nowMs && !isKnown(board, wish)) return addExpired(board, wish, createdMs);
  const origin = { by: board.asker.caller, creator: NO_CREATOR, createdMs };
  const outcome =
    given === undefined ? createTask(board, withPosition(board, wish, dueMs), null, origin) : { refusal: given };
  if ("refusal" in outcome) {
    const refusal = outcome.refusal as TaskRefusal;
    if (refusal.code === "TOO_MANY_TASKS") return refusal;
    bury(board, wish.id, rowOf(board, wish, createdMs), given?.message ?? `${refusal.message} (${refusal.code})`);
  } else if (outcome.type === "task.known" && outcome.otherType !== undefined) {
    const { idempotencyKey: _, ...withoutKey } = wish;
    const reason = `its id or key belongs to the task ${outcome.id} of the type ${outcome.otherType}`;
    bury(board, ownId, rowOf(board, withoutKey, createdMs), reason);
  } else if (outcome.type === "task.created" && expiresMs < Infinity) expireAt(board, wish.id, expiresMs);
  return null;
}

/** A task that arrives after its due time does not overtake those that have arrived before it. */
function withPosition(board: Board, wish: TaskWish, dueMs: number): TaskWish {
  if (dueMs > board.nowMs || serialLimitOf(wish) === undefined) return wish;
  return { ...wish, position: [board.logMs, board.token()] } as TaskWish;
}

export function isKnown(board: Board, { id, idempotencyKey: key }: TaskWish): boolean {
  if (board.has(id) || rowById(board, id) !== undefined) return true;
  return typeof key === "string" && (idOfKey(board, key) ?? rowByKey(board, key)) !== undefined;
}

function addExpired(board: Board, wish: TaskWish, createdMs: number): null {
  const row = rowOf(board, wish, createdMs);
  addTask(board, toTask(wish.id, row), row[1], null);
  board.note("task.created", wish.id, null);
  board.move(wish.id, "task.queued");
  endEarly(board, wish.id, { state: "expired", message: `it reached the queue after its ${wish.waitMs} ms (waitMs)` });
  return null;
}

/** The backlog counts `waitMs` from the due time by itself. */
function expireAt(board: Board, id: string, expiresMs: number): void {
  const state = board.has(id) ? board.stand(id).state : undefined;
  if (state === "waiting" || state === "limited") board.wakeAt(board.alarmOf("wait", id), expiresMs);
}

function rowOf(board: Board, wish: TaskWish, createdMs: number): TaskRow {
  return [wish.type, termsOf(wish), board.asker.caller, NO_CREATOR, createdMs, null, wish.input];
}
