/**
 * The reserve above `tasksMax`, so that one type that fills the queue does not stop all others.
 *
 * `unfinished` counts the tasks of each type, but only from when the queue is full until it is half empty, so that other
 * queues pay nothing. If its total differs from the queue's, it is counted again.
 */
import type { Board } from "../board.js";
import type { TaskRow } from "../rows.js";

const COUNTS = "unfinished";
/** No type has this name. */
const TOTAL = "";

export function unfinishedOf(board: Board): number {
  return board.tasks.size - board.ends.size;
}

/** One type gets at most half of the reserve, so that a second flood leaves room for a third type. */
export function hasRoomFor(board: Board, type: string): boolean {
  const { tasksMax, reserveMax } = board.limits;
  const unfinished = unfinishedOf(board);
  if (unfinished < tasksMax) return true;
  if (unfinished >= tasksMax + reserveMax) return false;
  if (board.get(COUNTS, TOTAL) !== unfinished) recount(board);
  return Number(board.get(COUNTS, type) ?? 0) < reserveMax / 2;
}

/** Call it after a task was added or redriven (1), or has ended (-1). */
export function countUnfinished(board: Board, type: string, change: 1 | -1): void {
  const { tasksMax, reserveMax } = board.limits;
  if (board.size(COUNTS) === 0) {
    if (reserveMax > 0 && unfinishedOf(board) >= tasksMax) recount(board);
  } else if (unfinishedOf(board) <= tasksMax / 2) board.clear(COUNTS);
  else for (const key of [type, TOTAL]) add(board, key, change);
}

function add(board: Board, key: string, change: number): void {
  const count = Number(board.get(COUNTS, key) ?? 0) + change;
  board.set(COUNTS, key, count > 0 ? count : undefined);
}

function recount(board: Board): void {
  const counts = new Map([[TOTAL, unfinishedOf(board)]]);
  for (const [id, row] of board.tasks.entries()) {
    const [type] = row as TaskRow;
    if (board.ends.get(id) === undefined) counts.set(type, (counts.get(type) ?? 0) + 1);
  }
  board.clear(COUNTS);
  for (const [key, count] of counts) board.set(COUNTS, key, count);
}
