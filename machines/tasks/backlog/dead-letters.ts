/** The ends of rows that the root could not admit, and whether such a task may be redriven. */
import type { Board } from "../board.js";
import { refuseValue, type TaskRefusal } from "../refusals.js";

const NOT_ADMITTED = "it could not be admitted: ";
export const UNREADABLE = "its row cannot be read";
export const INVALID = "its input or options are invalid";
export const UNSENDABLE = "the task is too large to reach the root";

export function notAdmittedMessage(reason: string): string {
  return NOT_ADMITTED + reason;
}

/** Returns why a task is not admitted whose id or idempotency key a task of another type has. */
export function takenMessage(id: string, otherType: string): string {
  return `its id or key belongs to the task ${id} of the type ${otherType}`;
}

/** Returns null for a task that was admitted once: a limit that was lowered since does not apply to it. */
export function refuseDeadLetter(board: Board, id: string): TaskRefusal | null {
  const ending = board.end(id)?.message ?? "";
  if (!ending.startsWith(NOT_ADMITTED)) return null;
  const isIncomplete = [UNREADABLE, UNSENDABLE, INVALID].some((reason) =>
    ending.startsWith(notAdmittedMessage(reason)),
  );
  if (!isIncomplete) return refuseValue(board, "input", board.row(id)[6]);
  const message = `task ${id} cannot be retried, because its input and options could not be read: create a new task`;
  return { code: "UNREADABLE_TASK", message, details: { id } };
}
