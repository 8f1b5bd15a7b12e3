/**
 * A watcher in another process cannot hear a local session, so its nodes publish _signs of life_ at the server. Many share
 * one timer, because waking a process and writing to its socket cost more than a message does.
 */
import type { Clock, Timer } from "../../../base/time/clock.js";

/** More signs at once would delay other work, and could fill a transport's buffer. */
const SIGNERS_MAX = 250;

export interface Signer {
  showLife(): void;
}

/** Calls its signers at a fixed interval. It runs while it has any. */
export class SignTimer {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #signers = new Set<Signer>();
  #timer: Timer | null = null;

  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  accepts(intervalMs: number): boolean {
    return intervalMs === this.#intervalMs && this.#signers.size < SIGNERS_MAX;
  }

  add(signer: Signer): void {
    this.#signers.add(signer);
    if (this.#timer === null) this.#schedule();
  }

  delete(signer: Signer): void {
    this.#signers.delete(signer);
    if (this.#signers.size > 0 || this.#timer === null) return;
    this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #schedule(): void {
    this.#timer = this.#clock.setTimeout(() => {
      this.#schedule();
      for (const signer of this.#signers) signer.showLife();
    }, this.#intervalMs);
  }
}

export class SignTimers {
  readonly #clock: Clock;
  readonly #timers = new Set<SignTimer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the timer from which the signer must delete itself. */
  add(signer: Signer, intervalMs: number): SignTimer {
    const timer = [...this.#timers].find((each) => each.accepts(intervalMs)) ?? new SignTimer(this.#clock, intervalMs);
    this.#timers.add(timer);
    timer.add(signer);
    return timer;
  }
}
