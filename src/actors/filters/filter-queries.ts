/**
 * Answers `list` and `count` as this release defines its states, tags and index fields. In a shard whose rows may follow
 * another release, it computes those fields from the snapshots. That reads the whole shard, but misses no actor.
 */
import type { WaitOptions } from "../../base/async/deadline.js";
import type { Clock } from "../../base/time/clock.js";
import { mustYield, yielded } from "../../base/time/yielding.js";
import type { Surroundings } from "../shard/residents/activation.js";
import { matches } from "../state/filter.js";
import { compareIds } from "../state/names.js";
import type { ActorCounts, ActorFilter, ActorSummary, KindStore, PageQuery, StoredActor } from "../state/state.js";
import { Tally } from "../state/tally.js";
import { changedKeys, refreshedRow } from "./current-fields.js";
import { definitionsOf, dependenciesOf, keysOf, MIGRATE } from "./definitions.js";
import { CHECKED, type FilterMarks, freshnessOf } from "./filter-marks.js";

export interface FilterQueriesPort {
  readonly around: Surroundings;
  readonly store: KindStore;
  readonly clock: Clock;
  /** By the number of each shard that this host has open. */
  marks(): ReadonlyMap<number, FilterMarks>;
}

export type Queries = Pick<KindStore, "list" | "count" | "deadLetters">;

const PAGE_SIZE = 500;
const SAMPLE_SIZE = 5_000;

export class FilterQueries {
  readonly #port: FilterQueriesPort;
  #confirmedKeys: Promise<ReadonlySet<string>> | undefined;

  constructor(port: FilterQueriesPort) {
    this.#port = port;
  }

  /** Two hosts return the same string if the filter means the same to both. */
  meaningOf(filter: ActorFilter): string {
    const definitions = definitionsOf(this.#port.around.kind);
    return dependenciesOf(filter)
      .map((key) => definitions.get(key) ?? 0)
      .join();
  }

  /** Returns those of the filter's shards whose stored fields the filter cannot rely on. */
  async outdatedShards(given: ActorFilter): Promise<readonly number[]> {
    const { around, store } = this.#port;
    const open = this.#port.marks();
    const definitions = definitionsOf(around.kind);
    const hasMigrate = definitions.has(MIGRATE) || [...open.values()].some((marks) => !!marks.counters.get(MIGRATE));
    const filter = hasMigrate ? given : { ...given, states: [] };
    const keys = dependenciesOf(filter);
    if (keys.length === 0) return [];
    const shards = this.#shardsOf(filter);
    const others = store.isCentral ? shards.filter((shard) => !open.has(shard)) : [];
    const stored = others.length === 0 ? undefined : await store.counters(others, [CHECKED, ...keys]);
    const freshness = shards.map((shard) =>
      freshnessOf(open.get(shard)?.counters ?? stored?.get(shard) ?? new Map(), definitions, keys),
    );
    const trustsUnknown = freshness.includes("unknown") && (await this.#isConfirmed(keysOf(filter)));
    return shards.filter(
      (_, place) => freshness[place] === "outdated" || (freshness[place] === "unknown" && !trustsUnknown),
    );
  }

  /** Returns the storage's queries, changed to compute the filter fields in these shards. */
  computingIn(outdated: readonly number[]): Queries {
    const { store } = this.#port;
    if (outdated.length === 0) return store;
    return {
      list: (query, wait = {}) => this.#list(query, outdated, wait),
      count: (filter = {}, wait = {}) => this.#count(filter, outdated, wait),
      deadLetters: (query, wait) => store.deadLetters(query, wait),
    };
  }

  async #list(query: PageQuery, outdated: readonly number[], wait: WaitOptions): Promise<readonly ActorSummary[]> {
    const shards = this.#shardsOf(query).filter((shard) => !outdated.includes(shard));
    const stored = shards.length === 0 ? [] : await this.#port.store.list({ ...query, shards }, wait);
    const computed: ActorSummary[] = [];
    for await (const row of this.#matching({ ...query, shards: outdated }, wait)) {
      if (computed.push(row) >= query.limit) break;
    }
    return [...stored, ...computed].toSorted((left, right) => compareIds(left.id, right.id)).slice(0, query.limit);
  }

  async #count(filter: ActorFilter, outdated: readonly number[], wait: WaitOptions): Promise<ActorCounts> {
    const shards = this.#shardsOf(filter).filter((shard) => !outdated.includes(shard));
    const tally = new Tally();
    if (shards.length > 0) tally.addCounts(await this.#port.store.count({ ...filter, shards }, wait));
    for await (const row of this.#matching({ ...filter, shards: outdated }, wait)) tally.add(row);
    return tally.counts;
  }

  async *#matching(filter: ActorFilter, { signal }: WaitOptions): AsyncGenerator<ActorSummary> {
    for await (const row of this.#rows({ ...filter, states: [], tags: [], index: {} })) {
      signal?.throwIfAborted();
      const { snapshot: _snapshot, ...current } = refreshedRow(this.#port.around, row);
      if (matches(current, filter)) yield current;
    }
  }

  async *#rows(filter: ActorFilter & { readonly after?: string }): AsyncGenerator<StoredActor> {
    const { store, clock } = this.#port;
    let { after } = filter;
    try {
      do {
        const page = await store.scan({ ...filter, limit: PAGE_SIZE, ...(after !== undefined && { after }) });
        for (const row of page) {
          if (mustYield(clock)) await yielded("action");
          yield row;
        }
        after = page[PAGE_SIZE - 1]?.id;
      } while (after !== undefined);
    } finally {
      store.endScan?.();
    }
  }

  /**
   * The shards of release 0.13.0 have no marks. So that an upgrade does not slow every filter of a large kind, a key counts
   * as current if a sample of the rows has it, and agrees with this release.
   */
  async #isConfirmed(keys: readonly string[]): Promise<boolean> {
    this.#confirmedKeys ??= this.#sample();
    try {
      const confirmed = await this.#confirmedKeys;
      return keys.every((key) => confirmed.has(key));
    } catch (error) {
      this.#confirmedKeys = undefined;
      throw error;
    }
  }

  /** Confirms nothing for a kind that is smaller than the sample. */
  async #sample(): Promise<ReadonlySet<string>> {
    const { around, store } = this.#port;
    const [seen, changed] = [new Set<string>(), new Set<string>()];
    let size = 0;
    for await (const row of this.#rows(store.isCentral ? {} : { shards: [...this.#port.marks().keys()] })) {
      for (const key of keysOf(row)) seen.add(key);
      for (const key of changedKeys(row, refreshedRow(around, row))) changed.add(key);
      if (++size === SAMPLE_SIZE) return new Set([...seen].filter((key) => !changed.has(key)));
    }
    return new Set();
  }

  #shardsOf({ shards }: ActorFilter): readonly number[] {
    return shards ?? Array.from({ length: this.#port.store.shards }, (_, shard) => shard);
  }
}
