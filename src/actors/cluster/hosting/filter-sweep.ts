/**
 * Rewrites the states, tags and index fields that a deploy has made out of date, in sleeping and in finished actors. It
 * changes no snapshot, version, revision or time, so an older release can still run each actor, and undoes the change.
 *
 * If a shard's marks agree with this release, the sweep reads only the latest rows and the first few. It reads all rows
 * if one of those is out of date all the same, as after a change that no definition shows.
 */
import { shardOf } from "../../../../machines/actors/placement.js";
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import { changedKeys, refreshedRow } from "../../filters/current-fields.js";
import type { Surroundings } from "../../shard/residents/activation.js";
import type { Shard } from "../../shard/shard.js";
import type { ActorFilter, KindStore, StoredActor } from "../../state/state.js";
import { inGroups, type Sweep } from "./shard-sweeps.js";

type Shards = ReadonlyMap<number, Shard>;

/** A host examines and writes at most 5,000 actors a second. */
const GROUP_SIZE = 50;
const PAUSE_MS = 10;

export class FilterSweep implements Sweep {
  readonly #around: Surroundings;
  readonly #store: KindStore;
  readonly #clock: Clock;

  constructor(around: Surroundings, store: KindStore, clock: Clock) {
    this.#around = around;
    this.#store = store;
    this.#clock = clock;
  }

  isDue(): boolean {
    return true;
  }

  async pass(shards: Shards, signal: AbortSignal): Promise<void> {
    await this.#checkMarks(shards, signal);
    const outdated = new Map([...shards].filter(([, shard]) => shard.filterMarks.currentBeforeMs === null));
    if (outdated.size > 0) await this.#refresh(outdated, signal);
    if (!signal.aborted) await Promise.all(Array.from(shards.values(), (shard) => shard.markFiltersCurrent()));
  }

  async #refresh(shards: Shards, signal: AbortSignal): Promise<void> {
    for await (const rows of this.#groups({ shards: [...shards.keys()] }, signal)) {
      const ids = this.#outdatedAmong(rows, shards).map(({ id }) => id);
      await Promise.all(ids.flatMap((id) => shards.get(shardOf(id, this.#store.shards))?.refreshFilters(id) ?? []));
    }
  }

  /** Withdraws the marks that a row contradicts. */
  async #checkMarks(shards: Shards, signal: AbortSignal): Promise<void> {
    const marked = [...shards].flatMap(([number, { filterMarks }]) =>
      filterMarks.currentBeforeMs === null ? [] : [{ number, beforeMs: filterMarks.currentBeforeMs }],
    );
    if (marked.length === 0) return;
    const filter = { shards: marked.map(({ number }) => number) };
    if (this.#outdatedAmong(await this.#store.scan({ ...filter, limit: GROUP_SIZE }), shards).length > 0) return;
    const updatedSinceMs = Math.min(...marked.map(({ beforeMs }) => beforeMs));
    for await (const rows of this.#groups({ ...filter, updatedSinceMs }, signal)) {
      if (this.#outdatedAmong(rows, shards).length > 0) return; // FM2
    }
  }

  /** What is out of date in one shard may be so in all, so their queries stop relying on it. */
  #outdatedAmong(rows: readonly StoredActor[], shards: Shards): readonly StoredActor[] {
    const changes = rows.map((row) => changedKeys(row, refreshedRow(this.#around, row)));
    const keys = new Set(changes.flat());
    for (const shard of shards.values()) shard.filterMarks.markMixed(keys);
    return rows.filter((_, place) => changes[place]?.length !== 0);
  }

  async *#groups(filter: ActorFilter, signal: AbortSignal): AsyncGenerator<readonly StoredActor[]> {
    for await (const rows of inGroups((page) => this.#store.scan({ ...filter, ...page }), GROUP_SIZE, signal)) {
      yield rows;
      await sleep(this.#clock, PAUSE_MS, signal);
    }
  }
}
