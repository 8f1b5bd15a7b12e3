/**
 * A clock that a user gave, such that deadlines can rely on it: it never goes back, and where it fails the process's own
 * goes on in its place.
 */
import { surfaceOnce } from "../mishaps.js";
import { DELAY_MAX_MS } from "../option-checks.js";
import type { Clock, Timer } from "./clock.js";
import { isManual } from "./manual-clock.js";
import { realClock } from "./real-clock.js";

const steady = new WeakMap<Clock, SteadyClock>();

export function steadyClock(clock: Clock): Clock {
  if (clock === realClock || clock instanceof SteadyClock || isManual(clock)) return clock;
  let found = steady.get(clock);
  if (found === undefined) steady.set(clock, (found = new SteadyClock(clock)));
  return found;
}

/** A timeout beyond the range of Node's timers, on which a user's clock may be built. It runs in parts. */
class LongTimer {
  part: Timer = {};
}

class SteadyClock implements Clock {
  readonly #clock: Clock;
  #atMs = -Infinity;
  /** What is added to the clock's time since it went back, or failed. */
  #offsetMs = 0;
  #hasFailed = false;
  /** Timers that the process's own clock keeps. */
  readonly #own = new WeakSet<Timer>();
  readonly #complain = surfaceOnce("a node's clock fails");

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    const givenMs = this.#try(() => finite(this.#clock.now()));
    const hasFailed = givenMs === null;
    const nowMs = givenMs ?? realClock.now();
    const isOdd = hasFailed !== this.#hasFailed || nowMs + this.#offsetMs < this.#atMs;
    if (isOdd && this.#atMs > -Infinity) this.#offsetMs = this.#atMs - nowMs;
    this.#hasFailed = hasFailed;
    return (this.#atMs = nowMs + this.#offsetMs);
  }

  wallNow(): number {
    return this.#try(() => finite(this.#clock.wallNow())) ?? realClock.wallNow();
  }

  setTimeout(callback: () => void, delayMs: number): Timer {
    if (delayMs > DELAY_MAX_MS) return this.#setLong(new LongTimer(), callback, delayMs);
    const given = this.#try(() => this.#clock.setTimeout(callback, delayMs));
    if (given !== null) return given;
    const own = realClock.setTimeout(callback, delayMs);
    this.#own.add(own);
    return own;
  }

  #setLong(timer: LongTimer, callback: () => void, leftMs: number): Timer {
    const next = leftMs > DELAY_MAX_MS ? () => void this.#setLong(timer, callback, leftMs - DELAY_MAX_MS) : callback;
    timer.part = this.setTimeout(next, Math.min(leftMs, DELAY_MAX_MS));
    return timer;
  }

  clearTimeout(timer: Timer): void {
    if (timer instanceof LongTimer) this.clearTimeout(timer.part);
    else if (this.#own.delete(timer)) realClock.clearTimeout(timer);
    else this.#try(() => this.#clock.clearTimeout(timer));
  }

  defer(callback: () => void): void {
    const isDeferred = this.#try(() => {
      this.#clock.defer(callback);
      return true;
    });
    if (isDeferred === null) realClock.defer(callback);
  }

  /** What the clock gives; null when it fails, which is told once. */
  #try<Value>(ask: () => Value): Value | null {
    try {
      return ask();
    } catch (thrown) {
      this.#complain(thrown);
      return null;
    }
  }
}

function finite(ms: number): number {
  if (!Number.isFinite(ms)) throw new TypeError(`it returned the time ${String(ms)}`);
  return ms;
}
