/**
 * Actors' histories in the tables of a log or of the memory engine. This is a stored format.
 *
 * The tables exist only for kinds with `history`. Snapshots and backups carry them along like any other table.
 */
import type { Change, Tables } from "../../../../machines/state/log-machine.js";
import type { Decided } from "../../../log/decisions.js";
import type { EntryQuery, HistoryChanges, StoredEntry } from "../history.js";
import type { ExpireOutcome } from "../state.js";

/** `entryKey` to `Row`. */
const ENTRIES = "history";

type Row = readonly [
  atMs: number,
  source: string,
  /** JSON, like the next two, because a log rejects a lone surrogate. */
  version: string,
  value: string,
  event: string,
  exactEvent: Uint8Array | null,
  omitted: string | null,
  bytes: number,
  /** Absent in the rows that 0.4.0 wrote. */
  isHandled?: boolean,
];

/** The bounds of the stored revisions of an incarnation. Revisions between them may be missing. */
type Range = readonly [first: number, last: number];

type Incarnation = Pick<StoredEntry, "id" | "incarnation">;

/** The entries that one call of `expire` looks at. */
const SWEEP_BATCH = 5_000;

/** The table of one id maps its incarnations, the oldest first, to their `Range`. */
function rangeTable(id: string): string {
  return `history/${id}`;
}

function entryKey({ id, incarnation }: Incarnation, revision: number): string {
  return `${id}\0${incarnation}\0${revision}`;
}

function rangeOf(tables: Tables, { id, incarnation }: Incarnation): Range | undefined {
  return tables.get(rangeTable(id), incarnation) as Range | undefined;
}

/** Appends the changes of a commit to `changes`. */
export function changeHistory(tables: Tables, { deletions, entries }: HistoryChanges, changes: Change[]): void {
  for (const id of deletions) deleteHistory(tables, id, changes);
  const deleted = new Set(deletions);
  const ranges = new Map<string, Change & { readonly value: Range }>();
  for (const entry of entries) {
    const { id, incarnation, revision, atMs, source, version, value, event, exactEvent, omitted, bytes } = entry;
    const row: Row = [atMs, source, JSON.stringify(version), value, event, exactEvent, omitted, bytes];
    const stored = entry.isHandled === undefined ? row : [...row, entry.isHandled];
    changes.push({ table: ENTRIES, key: entryKey(entry, revision), value: stored });
    const name = entryKey(entry, 0);
    const range = ranges.get(name)?.value ?? (deleted.has(id) ? undefined : rangeOf(tables, entry));
    const [first, last] = range ?? [revision, revision];
    const widened: Range = [Math.min(first, revision), Math.max(last, revision)];
    ranges.set(name, { table: rangeTable(id), key: incarnation, value: widened });
  }
  for (const change of ranges.values()) changes.push(change);
}

function deleteHistory(tables: Tables, id: string, changes: Change[]): void {
  for (const [incarnation, range] of tables.entries(rangeTable(id))) {
    const [first, last] = range as Range;
    for (let revision = first; revision <= last; revision++) {
      const key = entryKey({ id, incarnation }, revision);
      if (tables.get(ENTRIES, key) !== undefined) changes.push({ table: ENTRIES, key });
    }
    changes.push({ table: rangeTable(id), key: incarnation });
  }
}

export function readIncarnations(tables: Tables, id: string, limit: number): string[] {
  const all = Array.from(tables.entries(rangeTable(id)), ([incarnation]) => incarnation);
  return all.toReversed().slice(0, limit);
}

export function readEntries(tables: Tables, query: EntryQuery): StoredEntry[] {
  const { id, incarnation, after, limit, bytesMax } = query;
  const [first, last] = rangeOf(tables, query) ?? [1, 0];
  const entries: StoredEntry[] = [];
  let total = 0;
  for (let revision = Math.max(first, after + 1); revision <= last; revision++) {
    const row = tables.get(ENTRIES, entryKey(query, revision)) as Row | undefined;
    if (row === undefined) continue;
    const [atMs, source, versionJson, value, event, exactEvent, omitted, bytes, isHandled] = row;
    const version = JSON.parse(versionJson) as string;
    const entry = { id, incarnation, revision, atMs, source, version, value, event, exactEvent, omitted, bytes };
    entries.push(isHandled === undefined ? entry : { ...entry, isHandled });
    total += bytes;
    if (entries.length >= limit || total >= bytesMax) break;
  }
  return entries;
}

/**
 * Finds expired entries. One pass over the table takes several calls, so that no call holds up the shard. It does not
 * stop at the first entry that is kept, because a clock that was wrong may have dated that one.
 */
export class HistorySweep {
  #pass: Iterator<readonly [string, unknown]> | null = null;

  decide(tables: Tables, untilMs: number): Decided<ExpireOutcome> {
    const pass = (this.#pass ??= tables.entries(ENTRIES)[Symbol.iterator]());
    const expired = new Set<string>();
    for (let seen = 0; seen < SWEEP_BATCH && this.#pass !== null; seen++) {
      const next = pass.next();
      if (next.done === true) this.#pass = null;
      else if ((next.value[1] as Row)[0] <= untilMs) expired.add(next.value[0]);
    }
    const changes = [...Array.from(expired, (key) => ({ table: ENTRIES, key })), ...narrowedRanges(tables, expired)];
    return { changes, result: { status: "committed", ids: [], hasMore: this.#pass !== null }, maySpanRecords: true };
  }
}

function narrowedRanges(tables: Tables, expired: ReadonlySet<string>): Change[] {
  const names = new Set(Array.from(expired, (key) => key.slice(0, key.lastIndexOf("\0"))));
  const isKept = (key: string): boolean => !expired.has(key) && tables.get(ENTRIES, key) !== undefined;
  return Array.from(names, (name) => {
    const [id = "", incarnation = ""] = name.split("\0");
    const [start, last] = rangeOf(tables, { id, incarnation }) ?? [1, 0];
    let first = start;
    while (first <= last && !isKept(entryKey({ id, incarnation }, first))) first++;
    return { table: rangeTable(id), key: incarnation, value: first <= last ? [first, last] : undefined };
  });
}
