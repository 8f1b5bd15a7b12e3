/**
 * Gives the feeder's work and clients' lookups the backlog, one at a time.
 *
 * Turns never overlap. A lookup runs between two turns, or while a turn waits for a slow commit in `awaitCommit`. The
 * turn continues only when that lookup has ended.
 */
import { SerialQueue } from "../../base/async/serial-queue.js";
import type { Clock } from "../../base/time/clock.js";

/** A lookup would outlast a faster commit, and so a crowd of lookups would hold up due tasks. */
const SLOW_COMMIT_MS = 10;

export class Turns {
  readonly #clock: Clock;
  readonly #turns = new SerialQueue();
  readonly #lock = new SerialQueue();
  #unlock = (): void => {};
  #admitsLookups = true;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.#turns.run(async () => {
      await this.#acquire();
      try {
        return await work();
      } finally {
        this.#admitsLookups = true;
        this.#unlock();
      }
    });
  }

  /** `lookup` must not call `awaitCommit`. */
  runLookup(lookup: () => Promise<void>): Promise<void> {
    return this.#lock.run(lookup);
  }

  /** Keeps lookups out for the rest of the running turn. */
  excludeLookups(): void {
    this.#admitsLookups = false;
  }

  /** Only the running turn may call it, and must await it. */
  async awaitCommit<Result>(commit: Promise<Result>): Promise<Result> {
    if (!this.#admitsLookups) return await commit;
    let isUnlocked = false;
    const timer = this.#clock.setTimeout(() => {
      isUnlocked = true;
      this.#unlock();
    }, SLOW_COMMIT_MS);
    try {
      return await commit;
    } finally {
      this.#clock.clearTimeout(timer);
      if (isUnlocked) await this.#acquire();
    }
  }

  #acquire(): Promise<void> {
    return new Promise((acquired) => {
      const hold = (unlock: () => void): void => {
        this.#unlock = unlock;
        acquired();
      };
      void this.#lock.run(() => new Promise<void>(hold));
    });
  }
}
