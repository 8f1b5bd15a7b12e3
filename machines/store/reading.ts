/** Answers that change nothing, each of a bounded size: keys in order, versions of one key, changes since a revision. */
import type { Tables } from "../state/log-machine.js";
import { keysFrom } from "./key-order.js";
import { placeOf, progressOf, type Row, rowAt } from "./ledger.js";
import { refuseRevision, type StoreLimits, type StoreRefusal } from "./refusals.js";
import type { StoreAnswer, StoreChanges, StoreHealth, StoreRequest, StoreVersion } from "./requests.js";

type Limits = Pick<StoreLimits, "pageMax" | "pageBytesMax">;
type Of<Type extends StoreRequest["type"]> = Extract<StoreRequest, { readonly type: Type }>;
type AnswerOf<Type extends StoreAnswer["type"]> = Extract<StoreAnswer, { readonly type: Type }>;

/** What fits into one answer; the first always does. */
class Page {
  readonly versions: StoreVersion[] = [];
  readonly #limits: Limits;
  #bytes = 0;

  constructor({ pageMax, pageBytesMax }: Limits, limit = pageMax) {
    this.#limits = { pageMax: Math.max(1, Math.min(limit, pageMax)), pageBytesMax };
  }

  get isFull(): boolean {
    return this.versions.length >= this.#limits.pageMax || this.#bytes >= this.#limits.pageBytesMax;
  }

  /** Not even the rest of a revision may make it so large, unless that is all there is. */
  get isOverfull(): boolean {
    return this.#bytes > 2 * this.#limits.pageBytesMax;
  }

  /** Whether the row belongs on the next page: a large value must not push this one beyond a message. */
  rejects({ bytes }: Row): boolean {
    return this.isFull || (this.versions.length > 0 && this.#bytes + bytes > 2 * this.#limits.pageBytesMax);
  }

  add({ version, bytes }: Row): void {
    this.versions.push(version);
    this.#bytes += bytes;
  }
}

export function listKeys(tables: Tables, { prefix, after, limit }: Of<"store.list">, limits: Limits) {
  const page = new Page(limits, limit);
  const isBelow = after === null || after < prefix;
  // The next text after a key is the same with one more character, the least one.
  for (const key of keysFrom(tables, isBelow ? prefix : `${after}\0`)) {
    if (!key.startsWith(prefix)) break;
    const row = rowAt(tables, placeOf(tables, "keys", key));
    if (row === undefined) continue;
    if (page.rejects(row)) return listed(tables, page, page.versions.at(-1)?.key ?? null);
    page.add(row);
  }
  return listed(tables, page, null);
}

function listed(tables: Tables, page: Page, next: string | null): AnswerOf<"store.listed"> {
  return { type: "store.listed", revision: progressOf(tables).revision, entries: page.versions, next };
}

export function historyOf(tables: Tables, { key, before, limit }: Of<"store.history">, limits: Limits) {
  const page = new Page(limits, limit);
  let place = placeOf(tables, "keys", key) ?? placeOf(tables, "deleted", key);
  let row = rowAt(tables, place);
  for (; row !== undefined && !page.rejects(row); row = rowAt(tables, place)) {
    if (before === null || row.version.revision < before) page.add(row);
    place = row.previous;
  }
  const more = row === undefined ? "forgotten" : "more";
  const { revision } = progressOf(tables);
  return {
    type: "store.remembered",
    revision,
    versions: page.versions,
    rest: place === null ? "end" : more,
  } satisfies StoreAnswer;
}

/** Places that one answer looks at, so that a rare prefix holds up nobody. */
const LOOKED_AT_MAX = 2_000;

/** What has changed below a prefix after a revision, each revision whole, or why nobody can say (SV3). */
export function changesSince(
  tables: Tables,
  { prefix, after }: Of<"store.changes">,
  limits: Limits,
): StoreChanges | { readonly refusal: StoreRefusal } {
  const progress = progressOf(tables);
  const start = placeAfter(tables, after);
  if (start === null) return { refusal: refuseRevision(progress, after) };
  const page = new Page(limits);
  const toAnswer = (until: number, isComplete: boolean): StoreChanges => {
    return { type: "store.changes", after, revision: until, changes: page.versions, isComplete };
  };
  let revision = after;
  let whole = { revision, count: 0 };
  for (let place = start; place <= progress.last; place += 1) {
    const row = rowAt(tables, place);
    if (row === undefined) continue;
    if (row.version.revision !== revision) {
      const isEnough = page.isFull || place - start >= LOOKED_AT_MAX;
      if (isEnough) return toAnswer(revision, false);
      whole = { revision, count: page.versions.length };
      revision = row.version.revision;
    }
    if (row.version.key.startsWith(prefix)) page.add(row);
    if (page.isOverfull && whole.count > 0) {
      page.versions.length = whole.count;
      return toAnswer(whole.revision, false);
    }
  }
  return toAnswer(progress.revision, true);
}

/** The first place after a revision, or null if this store does not remember that revision. */
function placeAfter(tables: Tables, after: number): number | null {
  const { first, last, oldest } = progressOf(tables);
  let low = first;
  for (let high = last + 1; low < high;) {
    const middle = Math.floor((low + high) / 2);
    if (revisionAt(tables, middle) > after) high = middle;
    else low = middle + 1;
  }
  const isKnown = after === oldest || (low > first && revisionAt(tables, low - 1) === after);
  return isKnown ? low : null;
}

function revisionAt(tables: Tables, place: number): number {
  return rowAt(tables, place)?.version.revision ?? 0;
}

export function healthOf(tables: Tables, { keysMax, bytesMax }: StoreLimits): StoreHealth {
  const { bytes, pastBytes, first, last, oldest } = progressOf(tables);
  return { keys: tables.size("keys"), bytes, changes: last - first + 1, pastBytes, oldest, keysMax, bytesMax };
}
