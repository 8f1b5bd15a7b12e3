/**
 * Bounds and measures the time for which the errors of one attempt wait for running checkpoints (CKP6).
 *
 * A wait needs a limit, because the running work may itself wait for the error, or for the handler's `finally`.
 * Errors share that limit, or a handler that catches them would stall again at each one. A snooze has its own.
 */
import { whenAborted } from "../../base/async/abort.js";
import type { Clock } from "../../base/time/clock.js";
import { intervalNow, setLimit } from "../../base/time/manual-clock.js";
import { isSnooze } from "../worker/snooze.js";

const WAIT_MAX_MS = 60_000;

export class ErrorWaits {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  /** The function that ends each open wait. */
  readonly #open = new Set<() => void>();
  /** When the first of the open waits began. Under `testApp`, a timeout runs both in real time and on the date. */
  #since = { realMs: 0, dateMs: 0 };
  #waitedMs = 0;
  #isStopped = false;

  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  /** Resolves with `stored`, at an abort, at `stop`, or at the limit. */
  async waitFor(stored: Promise<void>, error: unknown): Promise<void> {
    if (this.#isStopped || this.#signal.aborted) return;
    const clock = this.#clock;
    const usedMs = this.#waitedMs + (this.#open.size === 0 ? 0 : this.#elapsedMs());
    const limitMs = isSnooze(error) ? WAIT_MAX_MS : Math.ceil(WAIT_MAX_MS - usedMs);
    if (limitMs <= 0) return;
    if (this.#open.size === 0) this.#since = { realMs: clock.now(), dateMs: intervalNow(clock) };
    await new Promise<void>((resolve) => {
      const end = (): void => {
        if (!this.#open.delete(end)) return;
        if (this.#open.size === 0) this.#waitedMs += this.#elapsedMs();
        clock.clearTimeout(timer);
        unsubscribe();
        resolve();
      };
      const timer = setLimit(clock, end, limitMs);
      const unsubscribe = whenAborted(this.#signal, end);
      this.#open.add(end);
      void stored.then(end);
    });
  }

  /** Ends all waits, now and later. The first call returns for how long any error has waited, and others return 0. */
  stop(): number {
    if (this.#isStopped) return 0;
    this.#isStopped = true;
    for (const end of this.#open) end();
    return this.#waitedMs;
  }

  #elapsedMs(): number {
    return Math.max(this.#clock.now() - this.#since.realMs, intervalNow(this.#clock) - this.#since.dateMs);
  }
}
