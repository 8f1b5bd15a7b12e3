/**
 * Whom a change concerns, in the memory of the host: a write looks up its key's beginnings and passes over all other watchers.
 *
 * A new host first asks the machine for `store.watches` as `STORE_HOST`, and gives the answer to `begin`. Then it gives `take` each
 * notice to `STORE_HOST` in order. What comes out of both it sends to the client of each lease; a push may be lost, the client finds out.
 * Whom no change concerns is told now and then how far the store is, before it forgets where that client stands.
 */
import type { Notice } from "../state/log-machine.js";
import type { StoreNotice, StoreOptions, StorePush, StoreVersion, StoreWatch } from "./requests.js";

interface Watch extends StoreWatch {
  revision: number;
}

/** Quiet watches are reminded each time this share of the history was written, by count or by bytes. */
const REMIND_SHARE = 0.25;

export class StoreWatches {
  readonly #ofLease = new Map<string, Map<number, Watch>>();
  readonly #ofPrefix = new Map<string, Set<Watch>>();
  /** How many prefixes have each length. */
  readonly #lengths = new Map<number, number>();
  #historyMax = 0;
  #pastBytesMax = 0;
  /** The share of the store's history that was written since the last reminder, and the revision at that time. */
  #share = 0;
  #reminded = 0;

  /** Takes the limits of the store. */
  constructor(limits: Pick<StoreOptions, "historyMax" | "pastBytesMax"> = {}) {
    this.setLimits(limits);
  }

  setLimits({ historyMax = 10_000, pastBytesMax = 67_108_864 }: StoreOptions): void {
    this.#historyMax = historyMax;
    this.#pastBytesMax = pastBytesMax;
  }

  get size(): number {
    let size = 0;
    for (const watches of this.#ofLease.values()) size += watches.size;
    return size;
  }

  /** Goes on where the host before has ended. */
  begin(watches: readonly StoreWatch[]): readonly Notice<StorePush>[] {
    return watches.map((watch) => {
      this.#begin(watch);
      return toPush(watch, watch.revision, []);
    });
  }

  /** What is to be told, each to the client of its lease. */
  take(notice: StoreNotice): readonly Notice<StorePush>[] {
    if (notice.type === "store.changed") return this.#tell(notice.revision, notice.changes, notice.bytes ?? 0);
    if (notice.type === "store.watched") this.#begin(notice);
    else this.#end(notice.lease, notice.id);
    return [];
  }

  #tell(revision: number, changes: readonly StoreVersion[], bytes: number): readonly Notice<StorePush>[] {
    const concerned = new Map<Watch, StoreVersion[]>();
    for (const change of changes) {
      for (const watch of this.#watchersOf(change.key)) {
        const told = concerned.get(watch);
        if (told === undefined) concerned.set(watch, [change]);
        else told.push(change);
      }
    }
    const pushes = Array.from(concerned, ([watch, told]) => advance(watch, revision, told));
    this.#share += Math.max(changes.length / this.#historyMax, bytes / this.#pastBytesMax);
    return this.#share < REMIND_SHARE ? pushes : [...pushes, ...this.#remind(revision)];
  }

  /** Reminds the watches that got nothing since the last reminder, or all of them after an unusually large revision. */
  #remind(revision: number): readonly Notice<StorePush>[] {
    const all = Array.from(this.#ofLease.values(), (own) => Array.from(own.values())).flat();
    const quietUpTo = this.#share < 1.5 * REMIND_SHARE ? this.#reminded : revision - 1;
    const quiet = all.filter((watch) => watch.revision <= quietUpTo);
    this.#share = 0;
    this.#reminded = revision;
    return quiet.map((watch) => advance(watch, revision, []));
  }

  *#watchersOf(key: string): Iterable<Watch> {
    for (const length of this.#lengths.keys()) {
      if (length <= key.length) yield* this.#ofPrefix.get(key.slice(0, length)) ?? [];
    }
  }

  #begin({ lease, id, prefix, revision }: StoreWatch): void {
    this.#end(lease, id);
    const watch: Watch = { lease, id, prefix, revision };
    const own = this.#ofLease.get(lease);
    if (own === undefined) this.#ofLease.set(lease, new Map([[id, watch]]));
    else own.set(id, watch);
    const same = this.#ofPrefix.get(prefix);
    if (same !== undefined) return void same.add(watch);
    this.#ofPrefix.set(prefix, new Set([watch]));
    this.#lengths.set(prefix.length, (this.#lengths.get(prefix.length) ?? 0) + 1);
  }

  #end(lease: string, id: number | null): void {
    const own = this.#ofLease.get(lease);
    const ended = id === null ? Array.from(own?.values() ?? []) : [own?.get(id)];
    for (const watch of ended) {
      if (watch === undefined) continue;
      own?.delete(watch.id);
      this.#forget(watch);
    }
    if (own?.size === 0) this.#ofLease.delete(lease);
  }

  #forget(watch: Watch): void {
    const { prefix } = watch;
    const same = this.#ofPrefix.get(prefix);
    same?.delete(watch);
    if (same?.size !== 0) return;
    this.#ofPrefix.delete(prefix);
    const rest = (this.#lengths.get(prefix.length) ?? 0) - 1;
    if (rest === 0) this.#lengths.delete(prefix.length);
    else this.#lengths.set(prefix.length, rest);
  }
}

function advance(watch: Watch, revision: number, changes: readonly StoreVersion[]): Notice<StorePush> {
  const push = toPush(watch, revision, changes);
  watch.revision = revision;
  return push;
}

function toPush({ lease, id, revision: after }: StoreWatch, revision: number, changes: readonly StoreVersion[]) {
  return { lease, content: { type: "store.pushed", id, after, revision, changes } } satisfies Notice<StorePush>;
}
