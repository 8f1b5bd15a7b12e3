/**
 * Creates the tasks that actors enqueue and do not wait for. `handoffs.ts` sees to it that each arrives once.
 * No caller is left to reject, so a task that cannot be created is kept as a dead one.
 */
import { NO_CREATOR } from "./backlog/contract.js";
import { takenMessage } from "./backlog/dead-letters.js";
import { creationMsOf, positionAt } from "./backlog/inbox-order.js";
import { bury } from "./backlog/intake.js";
import { type Board, weigh } from "./board.js";
import { createLate, dueMsAfter } from "./late-arrivals.js";
import type { TaskRefusal } from "./refusals.js";
import type { EnqueuedTask, TaskWish } from "./requests.js";
import { type TaskRow, termsOf } from "./rows.js";
import { serialLimitOf } from "./sequences.js";

/** Returns the refusal if the task has to wait for room. */
export function enqueueOne(board: Board, { id: ownId, atMs, task, refusal: given }: EnqueuedTask): TaskRefusal | null {
  const wish = task.id === "" ? { ...task, id: ownId, ...(board.window === null && { isUnnamed: true }) } : task;
  // Debounced calls that arrive late must still collapse, so their delay begins now.
  const createdMs = wish.debounce === undefined ? Math.min(atMs, board.nowMs) : board.nowMs;
  board.count(weigh(wish.input));
  const origin = { by: board.asker.caller, creator: NO_CREATOR, createdMs };
  const outcome =
    given === undefined ? createLate(board, withPosition(board, wish, createdMs), origin) : { refusal: given };
  if ("refusal" in outcome) {
    const refusal = outcome.refusal as TaskRefusal;
    if (refusal.code === "TOO_MANY_TASKS") return refusal;
    bury(board, wish.id, rowOf(board, wish, createdMs), given?.message ?? `${refusal.message} (${refusal.code})`);
  } else if (outcome.type === "task.known" && outcome.otherType !== undefined) {
    const { idempotencyKey: _, ...withoutKey } = wish;
    bury(board, ownId, rowOf(board, withoutKey, createdMs), takenMessage(outcome.id, outcome.otherType));
  }
  return null;
}

/** A task that arrives after its due time does not overtake those that have arrived before it. */
function withPosition(board: Board, wish: TaskWish, createdMs: number): TaskWish {
  if (dueMsAfter(wish, createdMs) > board.nowMs || serialLimitOf(wish) === undefined) return wish;
  return { ...wish, position: positionAt(board, creationMsOf(board, wish, undefined)) } as TaskWish;
}

function rowOf(board: Board, wish: TaskWish, createdMs: number): TaskRow {
  return [wish.type, termsOf(wish), board.asker.caller, NO_CREATOR, createdMs, null, wish.input];
}
