/**
 * Bounds the dead tasks in memory without deleting one, because each is work that an operator has yet to see.
 *
 * Without a backlog, the dead are _at their bound_ when they are too many or too large. `late deaths` then counts the
 * further deaths of each type. A type that keeps dying gets no new tasks until there is room, and the others go on.
 */
import type { Board } from "../board.js";
import { deadBytesOf } from "./ended-bytes.js";
import type { TaskRefusal } from "../refusals.js";

const LATE_DEATHS = "late deaths";
/** Applies unless `deadMax` is given, which deletes the oldest instead. */
const DEAD_COUNT_MAX = 100_000;
/** A healthy type has a few deaths too. */
const LATE_DEATHS_MAX = 100;

/** Call it when a task has died. */
export function countDeath(board: Board, id: string): void {
  if (!isAtBound(board)) return forgetDeathsIfRoom(board);
  const [type] = board.row(id);
  board.set(LATE_DEATHS, type, lateDeathsOf(board, type) + 1);
}

/** Call it when dead tasks may have left. */
export function forgetDeathsIfRoom(board: Board): void {
  if (board.size(LATE_DEATHS) > 0 && !isAtBound(board)) board.clear(LATE_DEATHS);
}

/** Returns why a new task of this type is rejected, or null. */
export function refuseWhileDying(board: Board, type: string): TaskRefusal | null {
  if (lateDeathsOf(board, type) < LATE_DEATHS_MAX || !isAtBound(board)) return null;
  const option = isTooLarge(board) ? "raise endedBytesMax" : "set deadMax";
  const message = `tasks of the type ${type} keep dying, and there is no room for more dead tasks: retry or delete them, lower deadMs, or ${option}`;
  return { code: "TOO_MANY_TASKS", message, details: { type } };
}

function lateDeathsOf(board: Board, type: string): number {
  return (board.get(LATE_DEATHS, type) as number | undefined) ?? 0;
}

function isAtBound(board: Board): boolean {
  if (board.window !== null) return false;
  const isTooMany = board.limits.deadMax === Number.MAX_SAFE_INTEGER && board.dead.size >= DEAD_COUNT_MAX;
  return isTooMany || isTooLarge(board);
}

function isTooLarge(board: Board): boolean {
  return deadBytesOf(board) > board.limits.endedBytesMax;
}
