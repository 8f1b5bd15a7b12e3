/** Decides which of the ended records that were read for a decision count. The log wins over a record (BKL5). */
import type { TaskFilter } from "../requests.js";
import { type DeadRow, endedStandOf } from "../rows.js";
import { DELETED, type KeptAfter, type LoadedRows, OUTBOX, type RecordFilter } from "./contract.js";

/** The members of `Board` that are read here. That class imports this module. */
interface Queue {
  readonly nowMs: number;
  readonly limits: { readonly deadMs: number; readonly endedMs: number };
  readonly loaded: LoadedRows | undefined;
  get(table: string, id: string): unknown;
  isInMemory(id: string): boolean;
}

/** Returns the ended task that only the table of records has, if it was read for this decision. */
export function evictedTask(queue: Queue, id: string): DeadRow | undefined {
  const row = queue.loaded?.ended?.get(id);
  if (row === undefined || queue.isInMemory(id) || queue.get(DELETED, id) !== undefined) return undefined;
  if (queue.get(OUTBOX, id) !== undefined || queue.loaded?.byId.has(id) === true) return undefined;
  const { state, sinceMs } = endedStandOf(row);
  const { deadMs, otherMs } = keptAfter(queue);
  return sinceMs > (state === "dead" ? deadMs : otherMs) ? row : undefined;
}

export function evictedIdOfKey(queue: Queue, key: string): string | undefined {
  const id = queue.loaded?.endedKeys?.get(key);
  return id === undefined || evictedTask(queue, id) === undefined ? undefined : id;
}

export function recordFilterOf(queue: Queue, { state, taskType, capability, omitsGivenUp }: TaskFilter): RecordFilter {
  return {
    state,
    ...(taskType !== undefined && { taskType }),
    ...(capability !== undefined && { capability }),
    ...(omitsGivenUp === true && { omitsGivenUp }),
    keptAfter: keptAfter(queue),
  };
}

/** A task's retention ends on time, however far behind the purge of the table is. */
function keptAfter({ nowMs, limits }: Queue): KeptAfter {
  const before = (ms: number): number => Math.max(-1, Math.floor(nowMs - ms));
  return { deadMs: before(limits.deadMs), otherMs: before(limits.endedMs) };
}
