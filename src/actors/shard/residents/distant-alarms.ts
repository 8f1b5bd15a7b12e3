/**
 * Reads the wall clock with one timer for many alarms. A timer does not notice when the wall clock jumps, so without
 * this each alarm would have to wake the process again and again.
 *
 * An alarm is _distant_ while it is more than `checkMs` away. After that it is _near_, and sets a timer of its own.
 */
import type { Clock, Timer } from "../../../base/time/clock.js";

const shared = new WeakMap<Clock, Map<number, DistantAlarms>>();

export class DistantAlarms {
  readonly #clock: Clock;
  readonly #checkMs: number;
  /** The wall-clock time of each alarm, by its callback. */
  readonly #alarms = new Map<() => void, number>();
  /** No alarm is earlier than this. */
  #earliestMs = Infinity;
  #timer: Timer | undefined;

  /** Returns the instance that all alarms with this clock and interval share. */
  static of(clock: Clock, checkMs: number): DistantAlarms {
    const byInterval = shared.get(clock) ?? new Map<number, DistantAlarms>();
    const alarms = byInterval.get(checkMs) ?? new DistantAlarms(clock, checkMs);
    byInterval.set(checkMs, alarms);
    shared.set(clock, byInterval);
    return alarms;
  }

  private constructor(clock: Clock, checkMs: number) {
    this.#clock = clock;
    this.#checkMs = checkMs;
  }

  /** Calls `onNear` once, when `atMs` is near or has passed. */
  add(onNear: () => void, atMs: number): void {
    this.#alarms.set(onNear, atMs);
    this.#earliestMs = Math.min(this.#earliestMs, atMs);
    this.#schedule();
  }

  delete(onNear: () => void): void {
    this.#alarms.delete(onNear);
    if (this.#alarms.size > 0 || this.#timer === undefined) return;
    this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #schedule(): void {
    this.#timer ??= this.#clock.setTimeout(() => this.#check(), this.#checkMs);
  }

  #check(): void {
    this.#timer = undefined;
    const near = this.#takeUntil(this.#clock.wallNow() + this.#checkMs);
    if (this.#alarms.size > 0) this.#schedule();
    for (const onNear of near) onNear();
  }

  #takeUntil(untilMs: number): readonly (() => void)[] {
    if (untilMs < this.#earliestMs) return [];
    const taken: (() => void)[] = [];
    this.#earliestMs = Infinity;
    for (const [onNear, atMs] of this.#alarms) {
      if (atMs <= untilMs) taken.push(onNear);
      else this.#earliestMs = Math.min(this.#earliestMs, atMs);
    }
    for (const onNear of taken) this.#alarms.delete(onNear);
    return taken;
  }
}
