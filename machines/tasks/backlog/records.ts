/**
 * The machine's side of the table of records, which has a copy of each task in memory and is the only home of an evicted one.
 *
 * The log does not say which records are written. Each decision tells the root which tasks it has changed, and a new
 * root writes all again. `backlog deleted` has a tombstone for each id whose record no longer counts, until the table
 * has deleted or replaced that record.
 *
 * BKL5. An ended task leaves memory only after its record is written, or with a tombstone. The log wins over a record.
 */
import type { Board } from "../board.js";
import { type ChangedTasks, DELETED, type Tombstone } from "./contract.js";

/** From now on, the record that the table has for this id does not count. Does nothing without a backlog. */
export function markDeleted(board: Board, id: string): void {
  if (board.window !== null) board.set(DELETED, id, board.token());
}

export function isDeleted(board: Board, id: string): boolean {
  return board.get(DELETED, id) !== undefined;
}

export function hasTombstones(board: Board): boolean {
  return board.size(DELETED) > 0;
}

export function tombstonesOf(board: Board): readonly Tombstone[] {
  return Array.from(board.entries(DELETED), ([id, token]) => [id, token as number]);
}

/** A task that was deleted again meanwhile keeps its new tombstone. */
export function dropTombstones(board: Board, written: readonly Tombstone[]): void {
  for (const [id, token] of written) if (board.get(DELETED, id) === token) board.delete(DELETED, id);
}

/** Sorts ids by whether their tasks have ended. One that memory lacks counts as unfinished. */
export function changedTasks(board: Board, ids: Iterable<string>): ChangedTasks {
  const unfinished: string[] = [];
  const ended: string[] = [];
  for (const id of ids) {
    if (board.endRow(id) === undefined) unfinished.push(id);
    else ended.push(id);
  }
  return { type: "backlog.changed", unfinished, ended };
}

export function allTasks(board: Board): ChangedTasks {
  const ids = [board.dead, board.kept, board.tasks].flatMap((table) => Array.from(table.entries(), ([id]) => id));
  return changedTasks(board, ids);
}
