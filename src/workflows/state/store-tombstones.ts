/**
 * Keeps the ids of runs that a bound has deleted from the store. Without this, a busy minute would free a caller's id,
 * and a repeated start would do the work again. Keeping the whole runs instead would fill the store.
 *
 * A _tombstone_ is the key `deleted/<id>`. Only a top-level run whose caller gave the id gets one.
 *
 * WTS1. A tombstone is written in the transaction that deletes its run, and the creation of a run compares it.
 * WTS2. It counts until `ID_HELD_MS` after the run's end, whether or not it has been removed by then.
 */
import type { StoreOperation, StoreVersion } from "../../../machines/store/requests.js";
import type { Clock } from "../../base/time/clock.js";
import type { Store } from "../../coordination/store/store-api.js";
import { ID_HELD_MS, type Tombstones } from "./state-manager.js";
import { type Head, tombstoneKey } from "./store-layout.js";

interface Tombstone {
  /** Of the run's workflow. */
  readonly name: string;
  readonly endedMs: number;
}

/** A sweep reads every tombstone. */
const SWEEP_MS = 60_000;
/** Tombstones that one transaction removes. */
const BATCH = 100;

/** Returns the write that takes the place of a deleted run, or null if the run's id is not held. */
export function tombstoneOf(
  { holdsId, summary }: Head,
  nowMs: number,
): Extract<StoreOperation, { type: "put" }> | null {
  const { id, name, endedMs } = summary;
  if (!holdsId || endedMs === null || endedMs + ID_HELD_MS <= nowMs) return null;
  return { type: "put", key: tombstoneKey(id), value: { name, endedMs } satisfies Tombstone };
}

export class StoreTombstones implements Tombstones {
  readonly #store: Store;
  readonly #clock: Clock;
  #sweptUntilMs = -Infinity;

  constructor(store: Store, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Returns the name of the workflow for which the id is held, or null. Removes a tombstone that has expired (WTS2). */
  async holderOf(id: string): Promise<string | null> {
    const entry = await this.#store.get(tombstoneKey(id));
    if (entry === null) return null;
    const { name, endedMs } = entry.value as Tombstone;
    if (endedMs + ID_HELD_MS > this.#clock.wallNow()) return name;
    await this.#removeUnchanged([entry]);
    return null;
  }

  async remove(id: string): Promise<boolean> {
    const entry = await this.#store.get(tombstoneKey(id));
    return entry !== null && (await this.#removeUnchanged([entry]));
  }

  async sweep(untilMs: number): Promise<void> {
    if (untilMs >= this.#sweptUntilMs && untilMs < this.#sweptUntilMs + SWEEP_MS) return;
    const { entries } = await this.#store.list(tombstoneKey(""));
    const expired = entries.filter(({ value }) => (value as Tombstone).endedMs <= untilMs);
    while (expired.length > 0) await this.#removeUnchanged(expired.splice(0, BATCH));
    this.#sweptUntilMs = untilMs;
  }

  /** All or none. An id may have had a new run, and so a new tombstone, since its entry was read. */
  async #removeUnchanged(entries: readonly StoreVersion[]): Promise<boolean> {
    const { succeeded } = await this.#store.transaction({
      compare: entries.map(({ key, revision }) => ({ key, revision })),
      success: entries.map(({ key }) => ({ type: "delete", key })),
    });
    return succeeded;
  }
}
