/**
 * Tracks the tasks that keep failing and are still retried, so that an operator learns of them before they are dead.
 *
 * Such a task may wait in the backlog, so its row in `retrying` has all that is reported. A log that release 0.3.0
 * has written to may have stale rows, so the reader checks each one.
 */
import type { Board } from "./board.js";
import type { RetryingTasks } from "./reading/descriptions.js";
import type { Stand, Task } from "./rows.js";

interface RetryingRow {
  readonly type: string;
  readonly attempts: number;
  readonly dueMs: number;
}

/** Fewer failures are routine. */
const ATTEMPTS_MIN = 3;
const ROWS_MAX = 1_000;

/** Call it when an attempt has failed and another one follows at `dueMs`. */
export function rememberRetrying(board: Board, { id, type }: Task, attempts: number, dueMs: number): void {
  if (attempts < ATTEMPTS_MIN) return;
  board.set("retrying", id, { type, attempts, dueMs } satisfies RetryingRow);
  if (board.size("retrying") > ROWS_MAX) board.delete("retrying", board.table("retrying").first() ?? id);
}

/** Call it when a task ends. */
export function forgetRetrying(board: Board, id: string, { attempts }: Stand): void {
  if (attempts >= ATTEMPTS_MIN) board.drop("retrying", id);
}

/** Returns one entry for each task type, the type with the most failed attempts first. */
export function findRetrying(board: Board): readonly RetryingTasks[] {
  const byType = new Map<string, RetryingTasks>();
  for (const [id, value] of board.entries("retrying")) {
    const row = value as RetryingRow;
    if (!isCurrent(board, id, row)) continue;
    const { type, attempts } = row;
    const known = byType.get(type);
    const worst = known !== undefined && known.attempts >= attempts ? known : { id, attempts };
    byType.set(type, { ...worst, type, count: (known?.count ?? 0) + 1 });
  }
  return [...byType.values()].toSorted((one, other) => other.attempts - one.attempts);
}

function isCurrent(board: Board, id: string, { attempts, dueMs }: RetryingRow): boolean {
  if (!board.isInMemory(id)) return board.nowMs < dueMs;
  return board.end(id) === undefined && board.stand(id).attempts >= attempts;
}
