/** Notices when the wall clock jumps, by comparing it with the monotonic clock, and when it catches up with the log. */
import { CLOCK_TOLERANCE_MS } from "../../machines/state/wall-clock.js";
import type { Clock, Timer } from "../base/time/clock.js";
import { isManual } from "../base/time/manual-clock.js";

export interface ClockWatchPort {
  readonly clock: Clock;
  /** `byMs` is negative if the clock was set back. */
  jumped(byMs: number): void;
  caughtUp(): void;
}

const CHECK_EVERY_MS = 5_000;

export class ClockWatch {
  readonly #port: ClockWatchPort;
  /** The wall clock minus the monotonic clock, since the latest jump. */
  #offsetMs: number;
  #catchUpAtMs = Infinity;
  #timer: Timer | null = null;

  constructor(port: ClockWatchPort) {
    this.#port = port;
    this.#offsetMs = port.clock.wallNow() - port.clock.now();
  }

  start(): void {
    this.#timer = this.#port.clock.setTimeout(() => {
      this.start();
      this.check();
    }, CHECK_EVERY_MS);
  }

  stop(): void {
    if (this.#timer !== null) this.#port.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** Notes how far the clock is behind the log now; 0 if it is not. */
  lags(lagMs: number): void {
    this.#catchUpAtMs = lagMs === 0 ? Infinity : this.#port.clock.now() + lagMs;
  }

  check(): void {
    const { clock } = this.#port;
    // Its alarms ring by the date, so a jump needs no correction.
    if (isManual(clock)) return;
    const nowMs = clock.now();
    const byMs = clock.wallNow() - nowMs - this.#offsetMs;
    if (Math.abs(byMs) > CLOCK_TOLERANCE_MS) {
      this.#offsetMs += byMs;
      this.#catchUpAtMs = Infinity;
      this.#port.jumped(Math.round(byMs));
    } else if (nowMs >= this.#catchUpAtMs) {
      this.#catchUpAtMs = Infinity;
      this.#port.caughtUp();
    }
  }
}
