/** A timer for a point in wall-clock time. It never rings early, even if that clock is set back. */
import type { Clock, Timer } from "../../../base/time/clock.js";
import { isManual } from "../../../base/time/manual-clock.js";

export interface WallAlarmOptions {
  /** The wall clock is read this often, in case it has jumped forward. */
  readonly checkMs?: number;
  /** It only tidies up, so a manual clock need not stop for it. */
  readonly isChore?: boolean;
}

export class WallAlarm {
  readonly #clock: Clock;
  readonly #ring: () => void;
  readonly #checkMs: number;
  readonly #isChore: boolean;
  #timer: Timer | undefined;
  #atMs = Infinity;

  constructor(clock: Clock, ring: () => void, { checkMs = 1_000, isChore = false }: WallAlarmOptions = {}) {
    this.#checkMs = checkMs;
    this.#isChore = isChore;
    this.#clock = clock;
    this.#ring = ring;
  }

  /** Rings at this time, unless it is set to ring earlier. */
  setBy(atMs: number): void {
    if (atMs >= this.#atMs) return;
    this.clear();
    this.#atMs = atMs;
    const clock = this.#clock;
    const check = (): void => {
      this.#timer = undefined;
      this.#atMs = Infinity;
      if (clock.wallNow() >= atMs) this.#ring();
      else this.setBy(atMs);
    };
    const delayMs = Math.min(Math.max(0, Math.ceil(atMs - clock.wallNow())), this.#checkMs);
    this.#timer = isManual(clock) ? clock.setAt(check, atMs, this.#isChore) : clock.setTimeout(check, delayMs);
  }

  clear(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#atMs = Infinity;
  }
}
