/**
 * One timeout for many points in time that are mostly never reached, such as the deadlines of calls that are answered
 * long before. It is armed for the earliest; nothing is cleared when that one is no longer waited for: the alarm wakes,
 * finds nothing to do and is armed for the next.
 *
 * When the timer was late, what is waited for may have arrived meanwhile: it is read first.
 */
import type { Clock, Timer } from "./clock.js";
import { readFirst } from "./late-timer.js";

export interface AlarmPort {
  readonly clock: Clock;
  /** Does what is due and returns when to look again, monotonic milliseconds; Infinity for never. */
  wake(nowMs: number): number;
}

export class Alarm {
  readonly #port: AlarmPort;
  #timer: Timer | null = null;
  /** When it wakes, whole milliseconds. */
  #atMs = 0;

  constructor(port: AlarmPort) {
    this.#port = port;
  }

  /** Wakes at this time at the latest. */
  coverUntil(atMs: number): void {
    if (atMs === Infinity) return;
    // Rounding must not have it wake just before the time, again and again.
    const wholeAtMs = Math.ceil(atMs);
    if (this.#timer === null || wholeAtMs < this.#atMs) this.#arm(wholeAtMs);
  }

  stop(): void {
    if (this.#timer !== null) this.#port.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #arm(atMs: number): void {
    this.stop();
    const { clock } = this.#port;
    const timer = clock.setTimeout(
      () => readFirst(clock, atMs, () => this.#ring(timer)),
      Math.max(0, Math.ceil(atMs - clock.now())),
    );
    this.#atMs = atMs;
    this.#timer = timer;
  }

  /** Unless it was stopped, or armed anew, while what had arrived was read. */
  #ring(timer: Timer): void {
    if (this.#timer !== timer) return;
    this.#timer = null;
    this.coverUntil(this.#port.wake(this.#port.clock.now()));
  }
}
