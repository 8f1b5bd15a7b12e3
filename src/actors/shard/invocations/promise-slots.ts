/** Bounds the promises of one kind that run on a host. The others wait, and start in the order in which they came. */
import { LinkedSet } from "../../../base/linked-map.js";
import type { Clock } from "../../../base/time/clock.js";

export interface SlotHolder {
  /** The wait is over. */
  granted(): void;
}

export class PromiseSlots {
  readonly #clock: Clock;
  readonly #max: number;
  readonly #holders = new Set<SlotHolder>();
  readonly #waiting = new LinkedSet<SlotHolder>();

  constructor(clock: Clock, max: number) {
    this.#clock = clock;
    this.#max = max;
  }

  /** Returns true if a slot was free. Otherwise `granted` is called later. */
  take(holder: SlotHolder): boolean {
    const isFree = this.#waiting.size === 0 && this.#holders.size < this.#max;
    (isFree ? this.#holders : this.#waiting).add(holder);
    return isFree;
  }

  /** Frees the slot, or ends the wait. The grant is deferred, because a closing shard is about to end the next wait too. */
  release(holder: SlotHolder): void {
    this.#waiting.delete(holder);
    if (this.#holders.delete(holder) && this.#waiting.size > 0) this.#clock.defer(() => this.#grant());
  }

  #grant(): void {
    for (const holder of this.#waiting) {
      if (this.#holders.size >= this.#max) return;
      this.#waiting.delete(holder);
      this.#holders.add(holder);
      holder.granted();
    }
  }
}
