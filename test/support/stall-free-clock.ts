import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll } from "vitest";
import type { Clock, Timer } from "../../src/base/time/clock.js";
import { realClock } from "../../src/base/time/real-clock.js";

/** A copy, because `ignoreStalls` changes the original. */
const real: Clock = { ...realClock };

const PROBE_INTERVAL_MS = 10;
/** The most time that passes between two probes. */
const STEP_MAX_MS = 50;

/**
 * A clock for tests that need short timeouts and a real server. It follows real time, but stops while this process or
 * the server stalls, so a busy machine makes no timeout expire. The date stays real, because the server has one too.
 */
export class StallFreeClock implements Clock, AsyncDisposable {
  #probedAtMs = real.now();
  #stalledMs = 0;
  #isProbing = true;
  readonly #probing: Promise<void>;

  /** `probe` makes one round trip to the server. Without it, only the stalls of this process stop the clock. */
  constructor(probe: () => Promise<unknown> = async () => {}) {
    this.#probing = this.#keepProbing(probe);
  }

  now(): number {
    const realMs = real.now();
    return (this.#isProbing ? Math.min(realMs, this.#probedAtMs + STEP_MAX_MS) : realMs) - this.#stalledMs;
  }

  wallNow(): number {
    return real.wallNow();
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    const dueAtMs = this.now() + delayMs;
    const fire = (): void => {
      const leftMs = dueAtMs - this.now();
      if (leftMs > 0) timer.pending = real.setTimeout(fire, leftMs);
      else callback();
    };
    const timer = { pending: real.setTimeout(fire, delayMs) };
    return timer;
  }

  clearTimeout(timer: Timer): void {
    real.clearTimeout("pending" in timer ? (timer.pending as Timer) : timer);
  }

  defer(callback: () => void): void {
    real.defer(callback);
  }

  /** Stops probing. From then on the clock runs like a real one, for whatever still has to shut down. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isProbing = false;
    await this.#probing;
  }

  async #keepProbing(probe: () => Promise<unknown>): Promise<void> {
    while (this.#isProbing) {
      await sleep(PROBE_INTERVAL_MS);
      await probe();
      const realMs = real.now();
      if (this.#isProbing) this.#stalledMs += Math.max(0, realMs - this.#probedAtMs - STEP_MAX_MS);
      this.#probedAtMs = realMs;
    }
  }
}

/** Makes a `StallFreeClock` the default clock of this process. A file in real time then belongs in `IN_OWN_PROCESS`. */
export function ignoreStalls(): void {
  beforeAll(() => {
    const clock = new StallFreeClock();
    // Not restored afterwards: timers may still be pending, and the disposed clock runs like a real one.
    realClock.now = () => clock.now();
    realClock.setTimeout = (callback, delayMs) => clock.setTimeout(callback, delayMs);
    realClock.clearTimeout = (timer) => clock.clearTimeout(timer);
    return () => clock[Symbol.asyncDispose]();
  });
}
