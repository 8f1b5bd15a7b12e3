/**
 * Remembers the unfinished tasks of confined children, so that their quotas also count those in the backlog. The
 * backlog's table cannot be searched by creator.
 *
 * `confined` has a row for each such task, on a root with a backlog. A stored log in which release 0.7.0 has ended
 * such tasks still has their rows. They would use up their child's quota for good. So `confined term` names the last term
 * that has kept the rows up to date, and a root that does not follow that term deletes them all. A restore has
 * a term of its own, and takes the rows over only if it restores the backlog too.
 */
import type { Succession } from "../../leases/silence-tables.js";
import type { Change, Tables } from "../../state/log-machine.js";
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
const TERM = "confined term";
/** The same tables, as the whole log names them. */
const CONFINED_IN_LOG = `tasks.${CONFINED}`;
const TERM_IN_LOG = `tasks.${TERM}`;

/** The types that have rows in the backlog, as a decision found them first. */
const storedTypes = new WeakMap<Board, ReadonlySet<string>>();

/** Call it for each new task that may go to the backlog. */
export function rememberConfined(board: Board, { id, by, type, input }: Task, terms: TaskRow[1]): void {
  const { refuseTask, term }: GuardedTaskFacts = board.context.facts;
  if (refuseTask === undefined) return;
  if (board.get(TERM, "") !== term) board.set(TERM, "", term);
  board.set(CONFINED, id, { by, type, bytes: weigh(input) + weigh(terms) } satisfies ConfinedRow);
  storedTypes.delete(board);
}

/** Returns the changes with which a new root takes the rows over, or deletes them. `log` has the tables of all services. */
export function takeOverConfined(log: Tables, { number, follows }: Succession): readonly Change[] {
  if (log.size(CONFINED_IN_LOG) === 0) return [];
  const keptIn = log.get(TERM_IN_LOG, "");
  if (keptIn === number || keptIn === follows) return [{ table: TERM_IN_LOG, key: "", value: number }];
  return Array.from(log.entries(CONFINED_IN_LOG), ([key]) => ({ table: CONFINED_IN_LOG, key }));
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
