/** The rows of the backlog that clients' requests wait for, and how several requests share one read. */
import {
  type EndedCount,
  type EndedRecord,
  INBOX,
  type LoadedRows,
  type Lookup,
  type StoredRow,
} from "../../../machines/tasks/backlog/contract.js";
import { type DeadRow, endedKeyOf, endedStandOf } from "../../../machines/tasks/rows.js";
import type { Found } from "./table.js";

export interface Need {
  /** What the request needed when it arrived. */
  readonly first: Lookup;
  /** The request only shows or counts tasks, and so does not wait for an import. */
  readonly isOverview: boolean;
  /** The feeder has left rows in the inbox that were committed before the request. */
  readonly skipsImport?: boolean;
  /** The number of an inbox row that must be read first, if there is one. */
  readonly lastInInbox?: number | null;
  /** Returns what it needs now. */
  lookUp(): Lookup | null;
  readonly use: (loaded: LoadedRows) => void;
}

/** How many ids and keys one read looks for, unless a single request has more. */
const NAMES_MAX = 200;

/** A request that reads whole pages or lanes goes alone. So does a count, which a redrive beside it would outdate. */
export function goesAlone({ first: { pages, endedPages, heads, needsCounts } }: Need): boolean {
  return needsCounts || pages.size + endedPages.size + heads.length > 0;
}

export function shareOf(need: Need): number {
  const { ids, keys } = need.first;
  return goesAlone(need) ? 1 : Math.max(1, ids.length + keys.length) / NAMES_MAX;
}

export function mergedLookup(
  needs: readonly Need[],
): Omit<Lookup, "list" | "needsInbox" | "needsFlush" | "followsInbox" | "serialKeys"> {
  const lookups = needs.flatMap((need) => need.lookUp() ?? []);
  const heads = new Map(lookups.flatMap((each) => each.heads).map((read) => [read.lane, read]));
  return {
    ids: lookups.flatMap(({ ids }) => ids),
    keys: lookups.flatMap(({ keys }) => keys),
    pages: new Map(lookups.flatMap(({ pages }) => [...pages])),
    endedPages: new Map(lookups.flatMap(({ endedPages }) => [...endedPages])),
    heads: [...heads.values()],
    needsCounts: lookups.some(({ needsCounts }) => needsCounts),
  };
}

/** Whether the request reads the records of the ended tasks in memory too. */
export function readsAllEnded({ first }: Need): boolean {
  return first.needsCounts || first.endedPages.size > 0;
}

/** Returns those items of a page that are ended tasks. */
export function endedIn(
  items: readonly { readonly id: string; readonly ended?: DeadRow | null }[],
): readonly EndedRecord[] {
  return items.flatMap(({ id, ended = null }) => (ended === null ? [] : { id, ended }));
}

export function rowsIn(found: readonly Found[]): readonly StoredRow[] {
  return found.filter((each) => "lane" in each);
}

export function outsideInbox(found: readonly Found[]): readonly Found[] {
  return found.filter((each) => !("lane" in each) || each.lane !== INBOX);
}

export function indexed(found: readonly Found[]): Pick<LoadedRows, "byId" | "byKey" | "ended" | "endedKeys"> {
  return { ...indexedRows(rowsIn(found)), ...indexedRecords(found.filter((each) => "ended" in each)) };
}

function indexedRows(rows: readonly StoredRow[]): Pick<LoadedRows, "byId" | "byKey"> {
  const byKey = new Map<string, StoredRow>();
  for (const row of rows) {
    const key = row.task?.[1]?.idempotencyKey ?? null;
    if (key !== null) byKey.set(key, row);
  }
  return { byId: new Map(rows.map((row) => [row.id, row])), byKey };
}

/** A key names the task that ended last. An earlier one with that key is past its retention, and not yet purged. */
function indexedRecords(records: readonly EndedRecord[]): Pick<LoadedRows, "ended" | "endedKeys"> {
  const endedKeys = new Map<string, string>();
  for (const { id, ended } of records.toSorted((one, other) => endedMsOf(one) - endedMsOf(other))) {
    const key = endedKeyOf(ended);
    if (key !== null) endedKeys.set(key, id);
  }
  return { ended: new Map(records.map(({ id, ended }) => [id, ended])), endedKeys };
}

function endedMsOf({ ended }: EndedRecord): number {
  return endedStandOf(ended).sinceMs;
}

/** Returns the table's counts without the tasks that memory counts too. */
export function evictedCounts(inTable: readonly EndedCount[], inBoth: readonly EndedCount[]): readonly EndedCount[] {
  const doubled = new Map(inBoth.map((each) => [nameOf(each), each.count]));
  return inTable.map((each) => ({ ...each, count: Math.max(0, each.count - (doubled.get(nameOf(each)) ?? 0)) }));
}

function nameOf({ state, type }: EndedCount): string {
  return `${state} ${type}`;
}
