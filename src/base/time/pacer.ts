/**
 * Bounds how many jobs of one kind a thread runs in an event-loop iteration. Thousands of nodes that wait for the same
 * thread each have a timer that repeats a report or a call. On a slow computer all of those would be due in every iteration,
 * and would take the time that ends the waiting.
 *
 * Call `takeTurn` before such a job. If it returns false, pass the job to `enqueue`, and set no timer for it meanwhile.
 *
 * PAC1. The bound is a count, so the computer's speed does not change the order of a simulation.
 * PAC2. Waiting work runs in its order, a slice in each iteration, and before newer work.
 */
import { LinkedSet } from "../linked-map.js";
import { surface } from "../mishaps.js";
import type { Clock } from "./clock.js";
import { coalesced } from "./turns.js";

/** Each kind has its own bound and queue. */
type PacedKind = "report" | "retry" | "start";

const SLICE_JOBS = 100;

export class Pacer {
  readonly #waiting = new LinkedSet<() => void>();
  readonly #scheduleSlice: () => void;
  /** The turns that were taken in this iteration. */
  #takenCount = 0;

  constructor(clock: Clock) {
    this.#scheduleSlice = coalesced(clock, () => this.#runSlice());
  }

  /** Returns whether the work may run now, and counts it if so. */
  takeTurn(): boolean {
    if (this.#takenCount >= SLICE_JOBS || this.#waiting.size > 0) return false; // PAC1, PAC2
    this.#takenCount++;
    this.#scheduleSlice();
    return true;
  }

  enqueue(job: () => void): void {
    this.#waiting.add(job);
    this.#scheduleSlice();
  }

  #runSlice(): void {
    this.#takenCount = 0;
    for (let count = 0; count < SLICE_JOBS && this.#waiting.size > 0; count++) this.#runFirst();
    if (this.#waiting.size > 0) this.#scheduleSlice();
  }

  #runFirst(): void {
    const job = this.#waiting.first as () => void;
    this.#waiting.delete(job);
    try {
      job();
    } catch (error) {
      surface(error);
    }
  }
}

const pacers: Readonly<Record<PacedKind, WeakMap<Clock, Pacer>>> = {
  report: new WeakMap(),
  retry: new WeakMap(),
  start: new WeakMap(),
};

/** Returns the pacer that all nodes with this clock share. */
export function pacerOf(clock: Clock, kind: PacedKind): Pacer {
  const known = pacers[kind].get(clock);
  if (known !== undefined) return known;
  const pacer = new Pacer(clock);
  pacers[kind].set(clock, pacer);
  return pacer;
}
