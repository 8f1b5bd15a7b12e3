/**
 * Applies a changed declaration to the tasks that already wait (TK17).
 *
 * `applied limits` has each type's declared limits as they were last applied. What one record does not hold follows by
 * an alarm (TK7), and every step can be repeated.
 */
import { isSameData } from "../../state/plain-data.js";
import { passLimits, releaseLimits, usedAt } from "./admission.js";
import { type Board, weigh } from "../board.js";
import { gateOf, linesAt } from "./limit-lines.js";
import { waitingWithLimits } from "../pauses.js";
import { dequeue } from "../queues.js";
import { resizeWindows } from "./rate-limits.js";
import type { RateLimit, TaskLimit } from "../requests.js";
import { isRate, limitsOf, type Task } from "../rows.js";

type Limit = TaskLimit | RateLimit;

/** The key of the alarm that the root fires when the application's settings have changed. */
export const DECLARED_ALARM = "declared";

const APPLIED = "applied limits";

export function applyDeclaredLimits(board: Board): void {
  for (const [type, limits] of board.context.declared ?? []) {
    const before = (board.get(APPLIED, type) as readonly Limit[] | undefined) ?? [];
    if (isSameData(before, limits)) continue;
    for (const limit of limits) applyLimit(board, limit, before);
    takeBackExcess(board, type);
    if (board.isFull) return board.wake(DECLARED_ALARM, 0);
    board.set(APPLIED, type, limits.length === 0 ? undefined : limits);
    board.count(weigh(limits));
  }
}

function applyLimit(board: Board, limit: Limit, before: readonly Limit[]): void {
  const gate = gateOf(limit);
  const earlier = before.find((each) => gateOf(each) === gate);
  if (earlier !== undefined && isRate(earlier) && isRate(limit)) resizeWindows(board, earlier, limit.perMs);
  if (linesAt(board, gate).length > 0) board.wake(gate, 0);
}

/** A task that has passed a limit which is lower now, and still waits for a worker, must pass it again. */
function takeBackExcess(board: Board, type: string): void {
  for (const task of waitingWithLimits(board, type)) {
    if (board.isFull) return;
    const { queue } = board.stand(task.id);
    if (queue === null || !exceedsDeclaredLimit(board, task)) continue;
    dequeue(board, task.id, queue);
    releaseLimits(board, task);
    passLimits(board, task);
  }
}

function exceedsDeclaredLimit(board: Board, task: Task): boolean {
  return limitsOf(task).some((limit) => {
    const gate = gateOf(limit);
    return task.declaredLimits?.includes(gate) === true && usedAt(board, gate) > limit.max;
  });
}
