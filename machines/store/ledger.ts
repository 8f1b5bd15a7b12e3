/**
 * What is in the store and how it came about, in tables of which each change is small:
 *
 * `versions` has each version of a key by its place, counted over all changes; places from `first` to `last` are the change log.
 * `keys` leads from each key to the place of its latest version, `deleted` to that of its last deletion; `order …` has the keys in order,
 * `leased <lease>` those that end with that client.
 */
import { Draft } from "../state/draft.js";
import type { Facts, Proposal, Tables } from "../state/log-machine.js";
import type { MemoryFacts } from "../state/memory-facts.js";
import { bytesOfData, bytesOfText } from "../state/plain-data.js";
import { addKey, removeKey } from "./key-order.js";
import { STORE_HOST, type StoreNotice, type StoreVersion } from "./requests.js";
import { highUsageOf } from "./usage.js";

/** How far the store has come. */
export interface Progress {
  /** The latest. */
  readonly revision: number;
  /** Changes after this revision are remembered. */
  readonly oldest: number;
  readonly first: number;
  readonly last: number;
  /** Of the latest versions. */
  readonly bytes: number;
  /** Of those that are remembered besides. */
  readonly pastBytes: number;
}

export interface Row {
  readonly version: StoreVersion;
  readonly bytes: number;
  /** The place of the key's version before, which may be forgotten; null if none was known. */
  readonly previous: number | null;
}

export interface Memory {
  readonly keysMax: number;
  readonly bytesMax: number;
  readonly historyMax: number;
  readonly pastBytesMax: number;
}

/** Workflows keep their runs below this prefix, as binary values. */
export const WORKFLOWS_PREFIX = "ft/workflows/";
/** Never written. A transaction that creates a top-level run compares it, and so tells the root of the new run. */
export const NEW_RUN_KEY = "ft/workflows/new-run";
/** Without a backlog, tasks keep their checkpoints below this prefix, as binary values. */
export const CHECKPOINTS_PREFIX = "ft/checkpoints/";

/** The alarm at which old changes leave the history. Without it, a quiet store would keep a deleted value for ever. */
export const EXPIRY_ALARM = "history";
const HISTORY_MS = 86_400_000;
/** The alarm rings at whole hours, so that a steady writer does not cause a record for each change that expires. */
const EXPIRY_STEP_MS = 3_600_000;
/** Changes that one decision forgets: a record holds them, whatever the length of their keys. */
const EXPIRED_MAX = 250;

const BEGIN: Progress = { revision: 0, oldest: 0, first: 1, last: 0, bytes: 0, pastBytes: 0 };

export function progressOf(tables: Tables): Progress {
  return (tables.get("progress", "") as Progress | undefined) ?? BEGIN;
}

export function rowAt(tables: Tables, place: number | null | undefined): Row | undefined {
  return typeof place === "number" ? (tables.get("versions", String(place)) as Row | undefined) : undefined;
}

/** The latest version of a key that is there. */
export function latestOf(tables: Tables, key: string): StoreVersion | null {
  return rowAt(tables, placeOf(tables, "keys", key))?.version ?? null;
}

export function placeOf(tables: Tables, table: "keys" | "deleted", key: string): number | null {
  return (tables.get(table, key) as number | undefined) ?? null;
}

interface Written {
  readonly value?: unknown;
  readonly lease: string | null;
  readonly token: number;
}

/** One decision: all that it writes has the same revision (SV1). */
export class Ledger extends Draft<StoreNotice> {
  readonly #before: Tables;
  readonly #caller: string | null;
  readonly #facts: MemoryFacts;
  readonly #changes: StoreVersion[] = [];
  #writtenBytes = 0;
  readonly #progress: { -readonly [Field in keyof Progress]: Progress[Field] };

  constructor(tables: Tables, { caller }: Pick<Proposal<unknown>, "caller">, facts: Facts) {
    super(tables);
    this.#before = tables;
    this.#caller = caller;
    this.#facts = facts;
    this.#progress = { ...progressOf(tables) };
  }

  get progress(): Progress {
    return this.#progress;
  }

  get whyFull(): string | undefined {
    return this.#facts.whyFull;
  }

  /** Whether there is more of it than before the decision. */
  hasGrown(what: "keys" | "bytes"): boolean {
    if (what === "keys") return this.size("keys") > this.#before.size("keys");
    return this.#progress.bytes > progressOf(this.#before).bytes;
  }

  /** The greatest one under which the key was written, also if it was deleted, as long as that is remembered. */
  tokenOf(key: string): number {
    return rowAt(this, placeOf(this, "keys", key) ?? placeOf(this, "deleted", key))?.version.token ?? 0;
  }

  put(key: string, written: Written & { readonly value: unknown }): StoreVersion {
    const before = latestOf(this, key);
    const version = this.#append(key, written, before);
    if (before === null) addKey(this, key);
    this.set("keys", key, this.#progress.last);
    if (written.lease !== null) this.set(`leased ${written.lease}`, key, true);
    return version;
  }

  /** The key must be there. */
  remove(key: string, token: number): void {
    this.#append(key, { lease: null, token }, null);
    removeKey(this, key);
    this.delete("keys", key);
    this.set("deleted", key, this.#progress.last);
    if (key.startsWith(WORKFLOWS_PREFIX) || key.startsWith(CHECKPOINTS_PREFIX)) this.#erasePast(key);
  }

  /** Ends the decision: the host is told what has changed. */
  close(memory: Memory): this {
    if (this.#changes.length > 0) {
      this.#forget(memory);
      this.set("progress", "", this.#progress);
      if (progressOf(this.#before).pastBytes === 0) this.planExpiry();
      const usage = highUsageOf({ bytes: this.#progress.bytes, keys: this.size("keys") }, memory);
      this.tell(STORE_HOST, {
        type: "store.changed",
        revision: this.#progress.revision,
        changes: this.#changes,
        bytes: this.#writtenBytes,
        ...(usage && { usage }),
      });
    }
    return this;
  }

  /** Sets the alarm for the oldest change, if the history has anything but latest versions. */
  planExpiry(): void {
    const { first, pastBytes } = this.#progress;
    if (pastBytes === 0) return;
    const { nowMs } = this.#facts;
    const expiresMs = (rowAt(this, first)?.version.atMs ?? nowMs) + HISTORY_MS;
    const atMs = expiresMs <= nowMs ? nowMs : Math.ceil(expiresMs / EXPIRY_STEP_MS) * EXPIRY_STEP_MS;
    this.wake(EXPIRY_ALARM, atMs - nowMs, atMs);
  }

  /** Forgets the changes that are older than a day: a part now, the rest by the alarm. */
  expire(): this {
    const untilMs = this.#facts.nowMs - HISTORY_MS;
    const end = Math.min(this.#progress.last + 1, this.#progress.first + EXPIRED_MAX);
    while (this.#progress.first < end && (rowAt(this, this.#progress.first)?.version.atMs ?? 0) <= untilMs)
      this.#forgetFirst();
    this.set("progress", "", this.#progress);
    this.planExpiry();
    return this;
  }

  #append(key: string, written: Written, before: StoreVersion | null): StoreVersion {
    const previous = placeOf(this, "keys", key) ?? placeOf(this, "deleted", key);
    this.#supersede(key);
    const revision = this.#changes.length === 0 ? this.#facts.token() : this.#progress.revision; // SV1
    const isDeletion = written.value === undefined;
    const version: StoreVersion = {
      key,
      ...written,
      version: isDeletion ? 0 : (before?.version ?? 0) + 1, // SV2
      revision,
      created: before?.created ?? revision,
      atMs: this.#facts.nowMs,
      by: this.#caller,
    };
    const bytes = bytesOfText(key) + (isDeletion ? 0 : bytesOfData(written.value));
    const last = (this.#progress.last += 1);
    this.#progress.revision = revision;
    this.#progress[isDeletion ? "pastBytes" : "bytes"] += bytes;
    this.set("versions", String(last), { version, bytes, previous } satisfies Row);
    this.#changes.push(version);
    this.#writtenBytes += bytes;
    return version;
  }

  /** Replaces the past values of a deleted run or checkpoint by null: they would stay as long as the history. */
  #erasePast(key: string): void {
    const bytes = bytesOfText(key);
    let place = rowAt(this, this.#progress.last)?.previous;
    for (let row = rowAt(this, place); row?.version.value instanceof Uint8Array; row = rowAt(this, place)) {
      this.#progress.pastBytes -= row.bytes - bytes;
      this.set("versions", String(place), { ...row, version: { ...row.version, value: null }, bytes } satisfies Row);
      place = row.previous;
    }
  }

  /** The key's version until now becomes one of the past. */
  #supersede(key: string): void {
    const place = placeOf(this, "keys", key);
    const row = rowAt(this, place);
    if (place === null || row === undefined) return;
    const { bytes, version } = row;
    if (version.lease !== null) this.delete(`leased ${version.lease}`, key);
    this.#progress.bytes -= bytes;
    if (place < this.#progress.first) this.delete("versions", String(place));
    else this.#progress.pastBytes += bytes;
  }

  #forget({ historyMax, pastBytesMax }: Memory): void {
    for (;;) {
      const { first, last, pastBytes } = this.#progress;
      if (first > last || (last - first < historyMax && pastBytes <= pastBytesMax)) return;
      this.#forgetFirst();
    }
  }

  #forgetFirst(): void {
    const { first } = this.#progress;
    const row = rowAt(this, first);
    this.#progress.first += 1;
    this.#progress.oldest = row?.version.revision ?? this.#progress.oldest;
    if (row !== undefined && placeOf(this, "keys", row.version.key) !== first) this.#drop(first, row); // SV4
  }

  #drop(place: number, { version, bytes }: Row): void {
    this.delete("versions", String(place));
    this.#progress.pastBytes -= bytes;
    if (placeOf(this, "deleted", version.key) === place) this.delete("deleted", version.key);
  }
}
