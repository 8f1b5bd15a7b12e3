/**
 * Round robin among fair keys (TK12), for the queues of workers and the lines at limits alike.
 *
 * A line is a table of waiting tasks. Either all its tasks have a fair key, or none. A line with keys leads from each task
 * to its key, and has an index: `turns <line>` has the keys by the number of their next turn, `turn of <line>` leads back,
 * and `fair <line> <key>` has the tasks of one key. `fair lines` has these lines, each with the next turn of the tasks
 * that have no key. Call `nextTurn` to choose a task, remove that task from its line, and then call `endTurn`.
 */
import type { Board } from "../board.js";
import { type Candidate, candidateOf, markOvertaken, mostUrgent } from "./urgency.js";

export interface Turn extends Candidate {
  readonly fairKey: string | null;
  /** The lines with keys that were looked at, beginning with the one whose turn it was. */
  readonly lines: readonly string[];
}

export interface LineCounts {
  readonly own: number;
  readonly others: number;
}

const FAIR_LINES = "fair lines";

export function hasFairLines(board: Board): boolean {
  return board.size(FAIR_LINES) > 0;
}

/** A key that had no task in the line joins at the end of the round. */
export function joinTurns(board: Board, line: string, id: string, fairKey: string): void {
  if (board.size(line) === 0) board.set(FAIR_LINES, line, 0);
  board.set(line, id, fairKey);
  board.count(fairKey.length);
  const tasks = board.table(tasksOf(line, fairKey));
  if (tasks.size === 0) appendTurn(board, line, fairKey);
  tasks.set(id, true);
}

/** Call it before a task is deleted from its line. Does nothing for a task without a key. */
export function leaveTurns(board: Board, line: string, id: string): void {
  const fairKey = board.get(line, id);
  if (typeof fairKey !== "string") return;
  const tasks = board.table(tasksOf(line, fairKey));
  tasks.delete(id);
  if (tasks.size > 0) return;
  board.delete(`turns ${line}`, board.get(`turn of ${line}`, fairKey) as string);
  board.delete(`turn of ${line}`, fairKey);
  if (board.size(line) === 1) board.delete(FAIR_LINES, line);
}

/** Returns the most urgent task of the key whose turn it is. None of the lines may be empty. */
export function nextTurn(board: Board, lines: readonly string[]): Turn | null {
  const isFair = (line: string): boolean => board.get(FAIR_LINES, line) !== undefined;
  const fair = lines.filter(isFair).toSorted((one, other) => firstTurn(board, one) - firstTurn(board, other));
  const keyless = lines.filter((line) => !isFair(line));
  const [leading] = fair;
  if (leading === undefined) return turnAmong(board, keyless, null, fair);
  const turn = firstTurn(board, leading);
  if (keyless.length > 0 && Number(board.get(FAIR_LINES, leading)) < turn) return turnAmong(board, keyless, null, fair);
  const fairKey = board.get(`turns ${leading}`, String(turn)) as string;
  const tables = fair.map((line) => tasksOf(line, fairKey));
  return turnAmong(board, tables, fairKey, fair);
}

/**
 * Moves the key to the end of the round, but only in the lines that were looked at. Otherwise fast workers for one kind
 * of task would use up the key's turns at the workers for another kind.
 */
export function endTurn(board: Board, turn: Turn): void {
  const { fairKey, lines } = turn;
  markOvertaken(board, turn);
  for (const line of lines) {
    if (fairKey !== null) moveBack(board, line, fairKey);
    else if (board.size(line) > 0) board.set(FAIR_LINES, line, board.token());
    if (board.isFull) return; // TK7
  }
}

/** For explanations. */
export function describeTurns(board: Board, line: string, fairKey: string): string {
  const own = board.size(tasksOf(line, fairKey));
  const keys = board.size(`turns ${line}`);
  if (keys === 1 && own > 0) return `its key ${fairKey} is the only fair key in line`;
  return `${keys} fair keys take turns, and ${own} of these tasks have its key ${fairKey}`;
}

/** Returns how many tasks a key has in a line, and how many other keys have some. */
export function countTurns(board: Board, line: string, fairKey: string): LineCounts {
  const own = board.size(tasksOf(line, fairKey));
  return { own, others: board.size(`turns ${line}`) - (own > 0 ? 1 : 0) };
}

function tasksOf(line: string, fairKey: string): string {
  return `fair ${line}\n${fairKey}`;
}

function firstTurn(board: Board, line: string): number {
  return Number(board.table(`turns ${line}`).first());
}

function appendTurn(board: Board, line: string, fairKey: string): void {
  const turn = String(board.token());
  board.set(`turns ${line}`, turn, fairKey);
  board.set(`turn of ${line}`, fairKey, turn);
  board.count(fairKey.length);
}

function moveBack(board: Board, line: string, fairKey: string): void {
  const turn = board.get(`turn of ${line}`, fairKey) as string | undefined;
  if (turn === undefined) return;
  board.delete(`turns ${line}`, turn);
  appendTurn(board, line, fairKey);
}

/** Compares the first task of each table. */
function turnAmong(
  board: Board,
  tables: readonly string[],
  fairKey: string | null,
  lines: readonly string[],
): Turn | null {
  const turns: Turn[] = [];
  for (const table of tables) {
    const task = board.table(table).first();
    if (task === undefined) continue;
    const { priority, rank } = candidateOf(board, task, board.row(task)[1]?.priority ?? 0);
    turns.push({ task, priority, rank, fairKey, lines });
  }
  return mostUrgent(board, turns);
}
