/**
 * The pause between two checks of `slot-lender.ts`. Under `testApp` the date jumps without real time passing, so a pause
 * also ends at each stop of the date, once the runtime is idle there.
 */
import type { Clock, Timer } from "../../base/time/clock.js";
import { isManual } from "../../base/time/manual-clock.js";

export class CheckTimer {
  readonly #clock: Clock;
  #timers: readonly Timer[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isSet(): boolean {
    return this.#timers.length > 0;
  }

  /** Call `clear` in the callback. */
  set(callback: () => void, delayMs: number): void {
    const clock = this.#clock;
    this.clear();
    this.#timers =
      isManual(clock) && delayMs > 0
        ? [clock.setPause(callback, delayMs), clock.setAt(() => clock.pollAt(0), clock.wallNow() + 1, true)]
        : [clock.setTimeout(callback, delayMs)];
  }

  clear(): void {
    for (const timer of this.#timers) this.#clock.clearTimeout(timer);
    this.#timers = [];
  }
}
