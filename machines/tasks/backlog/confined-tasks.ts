/**
 * Remembers the unfinished tasks of confined children, so that their quotas also count those in the backlog. The
 * backlog's table cannot be searched by creator.
 *
 * `confined` has a row for each such task, on a root with a backlog. Release 0.7.0 ignores the table, and so leaves the
 * rows of the tasks that it ends. Such a row counts until its task's type has nothing in the backlog.
 */
import { type Board, weigh } from "../board.js";
import type { GuardedTaskFacts } from "../guarded-tasks.js";
import type { Task, TaskRow } from "../rows.js";
import { allLanes } from "./lanes.js";

interface ConfinedRow {
  readonly by: string | null;
  readonly type: string;
  readonly bytes: number;
}

const CONFINED = "confined";

/** The types that have rows in the backlog, as a decision found them first. */
const storedTypes = new WeakMap<Board, ReadonlySet<string>>();

/** Call it for each new task that may go to the backlog. */
export function rememberConfined(board: Board, { id, by, type, input }: Task, terms: TaskRow[1]): void {
  const { refuseTask }: GuardedTaskFacts = board.context.facts;
  if (refuseTask === undefined) return;
  board.set(CONFINED, id, { by, type, bytes: weigh(input) + weigh(terms) } satisfies ConfinedRow);
  storedTypes.delete(board);
}

export function forgetConfined(board: Board, id: string): void {
  if (board.window !== null) board.drop(CONFINED, id);
}

export function confinedIds(board: Board): readonly string[] {
  return Array.from(board.entries(CONFINED), ([id]) => id);
}

/** For a task that is not in memory. Returns null unless a confined child has created it, and it is in the backlog. */
export function creatorInBacklog(board: Board, id: string): string | null {
  const row = board.get(CONFINED, id) as ConfinedRow | undefined;
  return row !== undefined && typesInBacklog(board).has(row.type) ? row.by : null;
}

export function bytesInBacklog(board: Board, id: string): number {
  return (board.get(CONFINED, id) as ConfinedRow).bytes;
}

function typesInBacklog(board: Board): ReadonlySet<string> {
  const types = storedTypes.get(board) ?? new Set(allLanes(board).map(({ type }) => type));
  storedTypes.set(board, types);
  return types;
}
