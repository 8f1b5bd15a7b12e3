/**
 * The copies of one type that the other queue has rejected for now, because it has no room or gives no grant.
 *
 * Only the first of them tries again, so a hundred waiting copies cost the line no more than one.
 */
import { whenAborted } from "../../base/async/abort.js";
import { sleep } from "../../base/async/sleep.js";
import type { Clock } from "../../base/time/clock.js";
import { pauseMsAfter } from "./backoff.js";

/** Resolves with false if the copy is rejected again. */
type Attempt = () => Promise<boolean>;

export class RejectedCopies {
  readonly #clock: Clock;
  /** In order, each with the function that ends its wait. */
  readonly #waiting = new Map<Attempt, () => void>();
  /** Aborts the present pause. */
  #pause = new AbortController();
  #isRetrying = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  /** Resolves when `attempt` has succeeded, or the signal aborts. `attempt` must not reject. */
  retry(attempt: Attempt, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const leave = (): void => {
        unsubscribe();
        this.#waiting.delete(attempt);
        if (this.isEmpty) this.#pause.abort();
        resolve();
      };
      this.#waiting.set(attempt, leave);
      const unsubscribe = whenAborted(signal, leave);
      if (!this.#isRetrying) void this.#retryAll();
    });
  }

  /** Call it when the link has released a copy, which may have made room. */
  wake(): void {
    this.#pause.abort();
  }

  async #retryAll(): Promise<void> {
    this.#isRetrying = true;
    this.#pause = new AbortController();
    for (let failures = 1; !this.isEmpty;) {
      await sleep(this.#clock, pauseMsAfter(failures), this.#pause.signal);
      const wasWoken = this.#pause.signal.aborted;
      this.#pause = new AbortController();
      if ((await this.#retryInOrder()) > 0) failures = 1;
      else if (!wasWoken) failures += 1;
      if (!wasWoken) this.#rotate();
    }
    this.#isRetrying = false;
  }

  /** Returns how many copies have passed before one was rejected. */
  async #retryInOrder(): Promise<number> {
    let passed = 0;
    for (const [attempt, leave] of this.#waiting) {
      if (!(await attempt())) break;
      leave();
      passed += 1;
    }
    return passed;
  }

  /** The first copy may be too large for the whole quota, and must not hold up the others for ever. */
  #rotate(): void {
    const [first] = this.#waiting;
    if (first === undefined) return;
    this.#waiting.delete(first[0]);
    this.#waiting.set(...first);
  }
}
