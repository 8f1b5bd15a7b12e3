/** A timer for a point in wall-clock time. It never rings early, even if that clock is set back. */
import type { Clock, Timer } from "../../../base/time/clock.js";
import { isManual } from "../../../base/time/manual-clock.js";
import { DistantAlarms } from "./distant-alarms.js";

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
  readonly #distant: DistantAlarms;
  readonly #onNear = (): void => this.#arm();
  #timer: Timer | undefined;
  #atMs = Infinity;

  constructor(clock: Clock, ring: () => void, { checkMs = 1_000, isChore = false }: WallAlarmOptions = {}) {
    this.#checkMs = checkMs;
    this.#isChore = isChore;
    this.#clock = clock;
    this.#ring = ring;
    this.#distant = DistantAlarms.of(clock, checkMs);
  }

  /** Rings at this time, unless it is set to ring earlier. */
  setBy(atMs: number): void {
    if (atMs >= this.#atMs) return;
    this.clear();
    this.#atMs = atMs;
    this.#arm();
  }

  clear(): void {
    if (this.#timer === undefined) this.#distant.delete(this.#onNear);
    else this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#atMs = Infinity;
  }

  #arm(): void {
    const clock = this.#clock;
    const leftMs = Math.max(0, Math.ceil(this.#atMs - clock.wallNow()));
    if (isManual(clock)) this.#timer = clock.setAt(() => this.#check(), this.#atMs, this.#isChore);
    else if (leftMs > this.#checkMs) this.#distant.add(this.#onNear, this.#atMs);
    else this.#timer = clock.setTimeout(() => this.#check(), leftMs);
  }

  #check(): void {
    this.#timer = undefined;
    if (this.#clock.wallNow() < this.#atMs) return this.#arm();
    this.#atMs = Infinity;
    this.#ring();
  }
}
