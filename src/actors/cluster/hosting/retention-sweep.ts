/**
 * Applies `retention.doneMs` to the actors that finished before it was set or changed. A finished actor is deleted when
 * it wakes, and its stored wake time is that of the retention under which it finished.
 */
import { shardOf } from "../../../../machines/actors/placement.js";
import { compareVersions } from "../../../../machines/actors/versions.js";
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import type { Shard } from "../../shard/shard.js";
import type { KindStore } from "../../state/state.js";
import { inGroups, type Sweep } from "./shard-sweeps.js";

/** A host writes at most 1,000 actors a second. */
const GROUP_SIZE = 100;
const PAUSE_MS = 100;

export class RetentionSweep implements Sweep {
  readonly #kind: ActorKind;
  readonly #store: KindStore;
  readonly #clock: Clock;

  constructor(kind: ActorKind, store: KindStore, clock: Clock) {
    this.#kind = kind;
    this.#store = store;
    this.#clock = clock;
  }

  isDue(): boolean {
    return this.#kind.settings.doneMs !== null;
  }

  async pass(shards: ReadonlyMap<number, Shard>, signal: AbortSignal): Promise<void> {
    const store = this.#store;
    const query = { status: "done", exceptWakeDelayMs: Math.ceil(this.#kind.settings.doneMs ?? 0) } as const;
    const groups = inGroups(
      (page) => store.list({ ...query, ...page, shards: [...shards.keys()] }),
      GROUP_SIZE,
      signal,
    );
    for await (const rows of groups) {
      const readable = rows.filter(({ version }) => compareVersions(version, this.#kind.version) <= 0);
      await Promise.all(readable.flatMap(({ id }) => shards.get(shardOf(id, store.shards))?.applyRetention(id) ?? []));
      await sleep(this.#clock, PAUSE_MS, signal);
    }
  }
}
