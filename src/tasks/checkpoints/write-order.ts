/**
 * Puts the results of an attempt's writes into their stored order, in which later attempts replay them (CKP5).
 *
 * Parallel writes are answered in any order. A write that starts after another's answer is stored later, so a result
 * waits only for the writes that were in flight when it arrived.
 */
import { Heap } from "../../../machines/state/heap.js";
import { SerialQueue } from "../../base/async/serial-queue.js";
import type { StoredCheckpoint } from "./storage.js";

/** Further writes of an attempt wait here, so that they do not queue up in front of the node's other work. */
const WRITES_IN_FLIGHT_MAX = 64;

interface Answered {
  readonly stored: StoredCheckpoint;
  /** How many writes had started when this one was answered. */
  readonly startedCount: number;
  readonly resolve: (stored: StoredCheckpoint) => void;
}

export class WriteOrder {
  readonly #lanes = new SerialQueue();
  /** The numbers of the writes in flight, ascending. */
  readonly #inFlight = new Set<number>();
  readonly #answered = new Heap<Answered>((one, other) => byPosition(one.stored, other.stored) < 0);
  #nextLane = 0;
  #startedCount = 0;

  run(write: () => Promise<StoredCheckpoint>): Promise<StoredCheckpoint> {
    this.#nextLane = (this.#nextLane + 1) % WRITES_IN_FLIGHT_MAX;
    return new Promise((resolve, reject) => {
      this.#lanes.run(() => this.#track(write, resolve), String(this.#nextLane)).catch(reject);
    });
  }

  async #track(write: () => Promise<StoredCheckpoint>, resolve: Answered["resolve"]): Promise<void> {
    this.#startedCount += 1;
    const number = this.#startedCount;
    this.#inFlight.add(number);
    try {
      const stored = await write();
      this.#answered.add({ stored, startedCount: this.#startedCount, resolve });
    } finally {
      this.#inFlight.delete(number);
      this.#release();
    }
  }

  #release(): void {
    const [oldestInFlight = Infinity] = this.#inFlight;
    while ((this.#answered.first?.startedCount ?? Infinity) < oldestInFlight) {
      const { stored, resolve } = this.#answered.take() as Answered;
      resolve(stored);
    }
  }
}

/** Sorts the oldest first. Two rows of PostgreSQL can have the same microsecond. */
export function byPosition(one: StoredCheckpoint, other: StoredCheckpoint): number {
  return one.position - other.position || (one.name < other.name ? -1 : 1);
}
