/**
 * Finds a task by its id. On PostgreSQL a waiting task may be in the backlog instead of memory, and a decision that looked
 * only in memory would take it for unknown.
 *
 * Nothing is read from a database here. The root loads the rows that a request names before it decides (BKL1).
 */
import type { StoredRow } from "../backlog/contract.js";
import { rowById } from "../backlog/outbox.js";
import type { Board } from "../board.js";
import { type Task, type TaskRow, toTask } from "../rows.js";

export type FoundTask =
  /** The board's methods work on it. That includes an ended task whose record was loaded for this decision. */
  | { readonly place: "memory"; readonly row: TaskRow }
  /** It is unfinished, and must be pulled into memory before it can change. `row` is null if it cannot be decoded. */
  | { readonly place: "backlog"; readonly row: TaskRow | null; readonly stored: StoredRow }
  | { readonly place: "absent"; readonly row: null };

const ABSENT: FoundTask = { place: "absent", row: null };

/** Says where the task is. If both places have the id, memory wins. */
export function findTask(board: Board, id: string): FoundTask {
  if (board.has(id)) return { place: "memory", row: board.row(id) };
  const stored = rowById(board, id);
  return stored === undefined ? ABSENT : { place: "backlog", row: stored.task, stored };
}

/** Returns the task from either place, or null if it is absent or cannot be decoded. */
export function readTask(board: Board, id: string): Task | null {
  const { row } = findTask(board, id);
  return row === null ? null : toTask(id, row);
}
