/** Adds up actors by status, state and version. */
import type { ActorCounts, ActorStatus, ActorSummary } from "./state.js";

export class Tally {
  readonly #byStatus = new Map<ActorStatus, number>();
  readonly #byState = new Map<string, number>();
  readonly #byVersion = new Map<string, number>();
  #total = 0;

  get counts(): ActorCounts {
    return { total: this.#total, byStatus: this.#byStatus, byState: this.#byState, byVersion: this.#byVersion };
  }

  add({ status, version, states }: Pick<ActorSummary, "status" | "version" | "states">, actors = 1): void {
    this.#total += actors;
    increase(this.#byStatus, status, actors);
    increase(this.#byVersion, version, actors);
    for (const state of states) increase(this.#byState, state, actors);
  }

  addCounts({ total, byStatus, byState, byVersion }: ActorCounts): void {
    this.#total += total;
    for (const [status, actors] of byStatus) increase(this.#byStatus, status, actors);
    for (const [state, actors] of byState) increase(this.#byState, state, actors);
    for (const [version, actors] of byVersion) increase(this.#byVersion, version, actors);
  }
}

function increase<Key>(counts: Map<Key, number>, key: Key, by: number): void {
  counts.set(key, (counts.get(key) ?? 0) + by);
}
