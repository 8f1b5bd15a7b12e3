/**
 * Remembers that a bound has deleted a task before its time, where there is no table of records, so that the root can
 * warn of it. `retention cuts` has the latest cut of each bound, and is written at most once a minute.
 */
import type { Board } from "./board.js";
import type { RetentionCut } from "./descriptions.js";

type CutRow = readonly [atMs: number, keptMs: number];

const CUTS = "retention cuts";
const RENEW_MS = 60_000;

/** Call it before the task is deleted. */
export function noteCut(board: Board, bound: RetentionCut["bound"], id: string): void {
  if (board.window !== null || isRecent(board, board.get(CUTS, bound) as CutRow | undefined)) return;
  const keptMs = board.nowMs - board.past(board.stand(id).sinceMs);
  board.set(CUTS, bound, [board.nowMs, keptMs] satisfies CutRow);
}

export function recentCuts(board: Board): readonly RetentionCut[] {
  return Array.from(board.entries(CUTS)).flatMap(([bound, row]) => {
    const [, keptMs] = row as CutRow;
    return isRecent(board, row as CutRow) ? { bound: bound as RetentionCut["bound"], keptMs } : [];
  });
}

export function forgetCuts(board: Board): void {
  board.clear(CUTS);
}

function isRecent(board: Board, row: CutRow | undefined): boolean {
  if (row === undefined) return false;
  const [atMs] = row;
  return board.nowMs - board.past(atMs) < RENEW_MS;
}
