/**
 * The order of tasks under a concurrency limit of 1 (TK14).
 *
 * A sequence has the tasks with one such limit and one fair key, and with one priority where priority goes first. Each
 * task gets a position at its creation, and keeps it wherever it waits: the time at which it is due, and a serial number.
 *
 * `sequence <name>` has a sorted set for each type, so that a paused type is passed over at once. The sets have the
 * tasks that are `limited`, or `delayed` before their first attempt. They only advise: tasks wait in other tables. A
 * log that release 0.1.0 has written to may have stale entries, so check one against its task before you rely on it.
 */
import type { Draft } from "../state/draft.js";
import { type SortKey, SortedSet } from "../state/sorted-set.js";
import type { TaskLimit } from "./requests.js";
import { isRate, type Stand, type TaskRow } from "./rows.js";

export type Position = SortKey;

type Terms = TaskRow[1];

const NODES = "sequence nodes";

/** Returns the first concurrency limit of 1 that a task with these terms passes. */
export function serialLimitOf(terms: Terms): TaskLimit | undefined {
  const listed = terms?.limits?.find((limit) => !isRate(limit) && limit.max === 1);
  return listed ?? (terms?.limit?.max === 1 ? terms.limit : undefined);
}

/** Returns null for a task that is in no sequence. */
export function sequenceOf(terms: Terms): string | null {
  const limit = serialLimitOf(terms);
  if (terms === null || limit === undefined) return null;
  const { fairKey = null, limits = null, priority = 0 } = terms;
  const name = `${(fairKey ?? limits) === null ? 0 : priority} ${limit.key.length} ${limit.key}`;
  return fairKey === null ? name : `${name} ${fairKey}`;
}

/** Returns undefined for a task that is in no sequence, or whose row is of release 0.1.0. A retry keeps its position. */
export function positionOf([, terms]: TaskRow, { round, dueMs }: Stand): Position | undefined {
  const position = terms?.position;
  if (position === undefined) return undefined;
  return round > 0 || (terms?.debounce ?? null) !== null ? [dueMs, position[1]] : position;
}

export function sequenceTable(sequence: string): string {
  return `sequence ${sequence}`;
}

export function membersOf(draft: Draft<unknown>, sequence: string, type: string): SortedSet {
  const prefix = `${sequence.length} ${sequence}${type.length} ${type}`;
  return new SortedSet({
    heads: draft.table(sequenceTable(sequence)),
    name: type,
    appended: draft.table(`sequence tail ${prefix}`),
    nodes: draft.table(NODES),
    prefix,
  });
}

/** Adds a task to its sequence, or moves it to its present position. */
export function joinSequence(draft: Draft<unknown>, id: string, row: TaskRow, stand: Stand): void {
  const position = positionOf(row, stand);
  if (position !== undefined) membersOf(draft, sequenceOf(row[1]) as string, row[0]).set(id, position);
}

export function leaveSequence(draft: Draft<unknown>, id: string, [type, terms]: TaskRow): void {
  if (terms?.position === undefined) return;
  const sequence = sequenceOf(terms) as string;
  if (draft.size(sequenceTable(sequence)) > 0) membersOf(draft, sequence, type).delete(id);
}
