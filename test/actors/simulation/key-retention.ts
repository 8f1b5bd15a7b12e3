/** Checks each purge of a shard: an idempotency key is kept for its time, and then removed. */
import type { ActorKey, ShardStore } from "../../../src/actors/state/state.js";
import type { Clock } from "../../../src/base/time/clock.js";
import type { Journal } from "./journal.js";

/** A host dates a key when it builds the commit, which stalls and retries may then delay. */
const COMMIT_DELAY_MAX_MS = 20_000;
/** More than the hosts' clocks differ, and than a purge takes to reach the storage. */
const LATE_MAX_MS = 1_000;

/** A generated key names its call's timeout, and is kept that much longer than the short `keysMs` of these runs. */
function callTimeoutMsOf(key: string): number {
  return key.startsWith("\u0001") ? 1_000 * Number(key.slice(1, key.indexOf("~"))) : 0;
}

export class KeyRetention {
  /** The shards that have been purged. */
  readonly purged = new Set<number>();
  #keys: (ActorKey & { readonly shard: number; readonly atMs: number })[] = [];
  readonly #clock: Clock;
  readonly #journal: Journal;
  readonly #keysMs: number;

  constructor(clock: Clock, journal: Journal, keysMs: number) {
    this.#clock = clock;
    this.#journal = journal;
    this.#keysMs = keysMs;
  }

  committed(shard: number, keys: readonly ActorKey[]): void {
    for (const { id, key } of keys) this.#keys.push({ id, key, shard, atMs: this.#clock.now() });
  }

  /** The database has lost these keys. */
  forget(lost: readonly ActorKey[]): void {
    this.#keys = this.#keys.filter(({ id, key }) => !lost.some((each) => each.id === id && each.key === key));
  }

  async checkPurge(store: ShardStore): Promise<void> {
    const keys = this.#keys.filter(({ shard }) => shard === store.shard);
    const kept = new Set((await store.load([], keys)).keys.map(({ key }) => key));
    for (const { id, key, atMs } of keys) {
      const ageMs = Math.round(this.#clock.now() - atMs);
      const keptMs = callTimeoutMsOf(key) + this.#keysMs;
      const isWrong = kept.has(key) ? ageMs > keptMs + LATE_MAX_MS : ageMs < keptMs - COMMIT_DELAY_MAX_MS;
      if (!isWrong) continue;
      this.#journal.violated(
        "retention",
        `the key ${key} of ${id} is ${kept.has(key) ? "kept" : "gone"} at ${ageMs} ms`,
      );
    }
    this.purged.add(store.shard);
  }
}
