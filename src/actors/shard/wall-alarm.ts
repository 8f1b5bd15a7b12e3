/** A timer for a point in wall-clock time. It never rings early, even if that clock is set back. */
import type { Clock, Timer } from "../../time/clock.js";

export class WallAlarm {
  readonly #clock: Clock;
  readonly #ring: () => void;
  readonly #checkMs: number;
  #timer: Timer | undefined;
  #atMs = Infinity;

  /** The wall clock is read every `checkMs`, in case it has jumped forward. */
  constructor(clock: Clock, ring: () => void, checkMs = 1_000) {
    this.#checkMs = checkMs;
    this.#clock = clock;
    this.#ring = ring;
  }

  /** Rings at this time, unless it is set to ring earlier. */
  setBy(atMs: number): void {
    if (atMs >= this.#atMs) return;
    this.clear();
    this.#atMs = atMs;
    const delayMs = Math.min(Math.max(0, Math.ceil(atMs - this.#clock.wallNow())), this.#checkMs);
    this.#timer = this.#clock.setTimeout(() => {
      this.#timer = undefined;
      this.#atMs = Infinity;
      if (this.#clock.wallNow() >= atMs) this.#ring();
      else this.setBy(atMs);
    }, delayMs);
  }

  clear(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#atMs = Infinity;
  }
}
