/**
 * Keeps the measured silence of leases in the log, so that a dead process's lease expires across short-lived hosts.
 *
 * `$silent` has a row for each silent lease: the listening time at which its silence began. `$listened` has one row: the
 * listening time so far, and the term of the host that wrote it.
 *
 * LS1. The decision that answers a request also deletes the row of its lease.
 * LS2. A host continues the count only if it was written in the directly preceding term. In a stored log, a term
 *      of release 0.1.0 may have answered requests without deleting rows, so whatever was logged before it is discarded.
 */
import type { Silence } from "../log/lease-book.js";
import type { Change, Tables } from "../state/log-machine.js";

const SILENT = "$silent";
const LISTENED = "$listened";

interface Listened {
  readonly term: number;
  readonly listenedMs: number;
}

/** A host's term, and the one before it if that is known. */
export interface Succession {
  readonly number: number;
  readonly follows?: number;
}

const NO_SILENCE: Silence = { listenedMs: 0, sinceMs: new Map() };

/** The silence that a new host may count on, and the changes that make the count its own. */
export function takeOverSilence(tables: Tables, term: Succession): { silence: Silence; changes: readonly Change[] } {
  const sinceMs = new Map(tables.entries(SILENT) as Iterable<readonly [string, number]>);
  if (sinceMs.size === 0) return { silence: NO_SILENCE, changes: [] };
  const listened = tables.get(LISTENED, "") as Listened | undefined;
  const isContinuous = listened !== undefined && [term.number, term.follows].includes(listened.term); // LS2
  if (!isContinuous) return { silence: NO_SILENCE, changes: Array.from(sinceMs, ([key]) => ({ table: SILENT, key })) };
  const { listenedMs } = listened;
  return { silence: { listenedMs, sinceMs }, changes: [listenedRow(term.number, listenedMs)] };
}

/** Logs the host's count. `isOpen` tells whether a lease is still in the log. */
export function logSilence(
  tables: Tables,
  { listenedMs, sinceMs }: Silence,
  { term, isOpen }: { readonly term: number; readonly isOpen: (lease: string) => boolean },
): readonly Change[] {
  const changes = [listenedRow(term, listenedMs)];
  for (const [key, value] of sinceMs) {
    if (tables.get(SILENT, key) !== value && isOpen(key)) changes.push({ table: SILENT, key, value });
  }
  return changes;
}

/** Restarts the count of a lease (LS1). */
export function resetSilence(tables: Tables, lease: string): readonly Change[] {
  return tables.get(SILENT, lease) === undefined ? [] : [{ table: SILENT, key: lease }];
}

function listenedRow(term: number, listenedMs: number): Change {
  return { table: LISTENED, key: "", value: { term, listenedMs } satisfies Listened };
}
