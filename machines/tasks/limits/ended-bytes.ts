/**
 * Counts the bytes of large ended tasks where there is no table of records, so that `endedBytesMax` can bound them.
 * Small tasks are bounded by their number, and cost nothing here.
 *
 * `large ended` and `large dead` have the bytes of each such task, oldest first, and `large totals` their sums. In a
 * log that a release before 0.3.0 has written to, an entry may have outlived its task.
 */
import { type Board, weigh } from "../board.js";
import type { TaskEnd } from "../requests.js";

const TABLES = ["large ended", "large dead"] as const;
const TOTALS = "large totals";
const SMALL_BYTES_MAX = 1_024;

/** Call it when a task has ended. */
export function countBytes(board: Board, { id, state, result }: TaskEnd): void {
  if (board.window !== null) return;
  uncountBytes(board, id);
  const { input, meta } = board.task(id);
  const bytes = weigh(input) + weigh(meta) + weigh(result) + weigh(board.failures(id)) + weigh(board.progress(id));
  if (bytes <= SMALL_BYTES_MAX) return;
  board.set(tableOf(state), id, bytes);
  addToTotal(board, tableOf(state), bytes);
}

/** Call it when an ended task is forgotten or redriven. */
export function uncountBytes(board: Board, id: string): void {
  if (board.size(TOTALS) === 0) return;
  for (const table of TABLES) {
    const bytes = board.get(table, id) as number | undefined;
    if (bytes === undefined) continue;
    board.delete(table, id);
    addToTotal(board, table, -bytes);
  }
}

/** Returns the oldest large task if those that are not dead exceed their bound. */
export function oldestBeyondBytes(board: Board): string | undefined {
  const table = tableOf("completed");
  return totalOf(board, table) > board.limits.endedBytesMax ? board.table(table).first() : undefined;
}

/** Returns how many bytes the large dead tasks take. */
export function deadBytesOf(board: Board): number {
  return totalOf(board, tableOf("dead"));
}

function tableOf(state: TaskEnd["state"]): string {
  return state === "dead" ? "large dead" : "large ended";
}

function totalOf(board: Board, table: string): number {
  return (board.get(TOTALS, table) as number | undefined) ?? 0;
}

function addToTotal(board: Board, table: string, bytes: number): void {
  const total = totalOf(board, table) + bytes;
  board.set(TOTALS, table, total > 0 ? total : undefined);
}
