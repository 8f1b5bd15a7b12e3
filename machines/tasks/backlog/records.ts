/**
 * The machine's side of the table of records, which has a copy of each task in memory and is the only home of an evicted one.
 *
 * `backlog deleted` has a token for each id whose record no longer counts, until the table has deleted or replaced it.
 *
 * BKL5. An ended task leaves memory only after its record is written, and the log wins over a record.
 */
import type { Board } from "../board.js";

const DELETED = "backlog deleted";

/** From now on, the record that the table has for this id does not count. Does nothing without a backlog. */
export function markDeleted(board: Board, id: string): void {
  if (board.window !== null) board.set(DELETED, id, board.token());
}

export function isDeleted(board: Board, id: string): boolean {
  return board.get(DELETED, id) !== undefined;
}
