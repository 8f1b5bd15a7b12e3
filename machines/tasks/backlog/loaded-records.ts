/** Decides which of the ended records that were read for a decision count. The log wins over a record (BKL5). */
import type { Board } from "../board.js";
import type { TaskFilter } from "../requests.js";
import { type DeadRow, endedStandOf } from "../rows.js";
import { type KeptAfter, OUTBOX, type RecordFilter } from "./contract.js";
import { isDeleted } from "./records.js";

/** Returns the ended task that only the table of records has, if it was read for this decision. */
export function evictedTask(board: Board, id: string): DeadRow | undefined {
  const row = board.loaded?.ended?.get(id);
  if (row === undefined || board.isInMemory(id) || isDeleted(board, id)) return undefined;
  if (board.get(OUTBOX, id) !== undefined || board.loaded?.byId.has(id) === true) return undefined;
  const { state, sinceMs } = endedStandOf(row);
  const { deadMs, otherMs } = keptAfter(board);
  return sinceMs > (state === "dead" ? deadMs : otherMs) ? row : undefined;
}

export function evictedIdOfKey(board: Board, key: string): string | undefined {
  const id = board.loaded?.endedKeys?.get(key);
  return id === undefined || evictedTask(board, id) === undefined ? undefined : id;
}

export function recordFilterOf(board: Board, { state, taskType, capability }: TaskFilter): RecordFilter {
  return {
    state,
    ...(taskType !== undefined && { taskType }),
    ...(capability !== undefined && { capability }),
    keptAfter: keptAfter(board),
  };
}

/** A task's retention ends on time, however far behind the purge of the table is. */
function keptAfter({ nowMs, limits }: Board): KeptAfter {
  const before = (ms: number): number => Math.max(-1, Math.floor(nowMs - ms));
  return { deadMs: before(limits.deadMs), otherMs: before(limits.endedMs) };
}
