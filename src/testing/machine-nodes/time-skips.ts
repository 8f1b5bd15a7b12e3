/**
 * Moves the date of a run that repeats a loop, because the loop may end at a distant timer or date. Without that, a tree
 * that retries each second for a day would need 86,400 rounds to prove that it comes to rest.
 *
 * A _skip_ moves the date to a timer that has outlasted the loop's last rounds, and postpones the loop's own timers by as
 * much. A _long_ skip does the same to a loop of slow timers, or else lets a year pass. Long skips come last, because they
 * may cause a deadline that the slow loop would meet.
 */
import type { MachineRun } from "./runs/machine-run.js";

const YEAR_MS = 365 * 86_400_000;
/** A long skip goes to a timer that has outlasted so many skips. */
const LONG_SKIP_EVERY = 3;

export class TimeSkips {
  readonly #run: MachineRun;
  readonly #shortCount: number;
  /** The number of the step at which each skip was made. */
  readonly #skipsAt: number[] = [];
  /** The number of the step at which each timer was first seen. */
  readonly #timersAt = new WeakMap<object, number>();

  /** The first `shortCount` skips are short. */
  constructor(run: MachineRun, shortCount: number) {
    this.#run = run;
    this.#shortCount = shortCount;
  }

  get count(): number {
    return this.#skipsAt.length;
  }

  /** Call it before each step. */
  noteTimers(stepNumber: number): void {
    for (const { held } of this.#run.machines.timers) {
      if (!this.#timersAt.has(held)) this.#timersAt.set(held, stepNumber);
    }
  }

  skip(stepNumber: number): void {
    const { machines, tree } = this.#run;
    const isLong = this.count >= this.#shortCount && this.count % LONG_SKIP_EVERY === 0;
    const loopBeginsAt = this.#loopBeginning(stepNumber, isLong);
    const isOfLoop = (timer: object): boolean => (this.#timersAt.get(timer) ?? 0) > loopBeginsAt;
    const timers = machines.timers.map(({ held }) => held);
    const outlasting = timers.find((timer) => !isOfLoop(timer));
    let skippedMs = isLong ? YEAR_MS : 0;
    if (outlasting !== undefined) skippedMs = Math.max(0, Math.floor(outlasting.dueAtMs - tree.clock.wallNow()));
    for (const timer of timers.filter(isOfLoop)) timer.dueAtMs += skippedMs;
    tree.clock.skip(skippedMs);
    this.#skipsAt.push(stepNumber);
  }

  /** A timer that was set after the returned step counts as one of the loop. */
  #loopBeginning(stepNumber: number, isLong: boolean): number {
    if (isLong) return this.#skipsAt.at(-LONG_SKIP_EVERY) ?? 0;
    return ((this.#skipsAt.at(-1) ?? 0) + stepNumber) / 2;
  }
}
