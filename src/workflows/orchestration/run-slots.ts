/**
 * Counts the runs of one orchestrator against `runsMax`.
 *
 * WSL1. A run whose tasks only wait for a worker lends its slot. It still counts for the runs that would join its queue,
 *      so `runsMax` keeps bounding the half-done work in front of each worker.
 * WSL2. A run that has lent its slot starts its next step only while fewer than `runsMax` others are at work.
 */
import { FAN_OUT } from "../../../machines/workflows/queue-entry.js";

/** The runs that wait for the same workers. */
interface Lenders {
  readonly key: string;
  readonly rivalDemands: readonly string[];
  count: number;
}

export class RunSlots {
  readonly #max: number;
  readonly #holders = new Set<object>();
  readonly #lending = new Map<object, Lenders>();
  readonly #lendersByKey = new Map<string, Lenders>();
  /** The holders that have lent their slot since they last started a step. */
  readonly #displaced = new Set<object>();
  /** The holders that were taken from the queue as part of a large fan-out. */
  readonly #fanOuts = new Set<object>();
  #wasFanOutLast = false;

  constructor(max: number) {
    this.#max = max;
  }

  /** Whether any run would find a slot. */
  get hasRoom(): boolean {
    return this.#holders.size < this.#max;
  }

  /** Whether no run would find a slot, not even a lent one. */
  get isExhausted(): boolean {
    return this.#atWork >= this.#max;
  }

  /** Whether large fan-outs have had the latest turn, or hold half of the slots. */
  get hasFanOutItsShare(): boolean {
    return this.#wasFanOutLast || 2 * this.#fanOuts.size >= this.#max;
  }

  /** The demands that keep a run from a lent slot. */
  get blockedDemands(): readonly string[] {
    const demands = new Set([...this.#lendersByKey.values()].flatMap(({ rivalDemands }) => rivalDemands));
    return [...demands].filter((demand) => !this.hasRoomFor([demand]));
  }

  hasRoomFor(demands: readonly string[]): boolean {
    let taken = this.#atWork;
    for (const { rivalDemands, count } of this.#lendersByKey.values())
      if (demands.some((demand) => rivalDemands.includes(demand))) taken += count; // WSL1
    return taken < this.#max;
  }

  has(holder: object): boolean {
    return this.#holders.has(holder);
  }

  /** Whether a holder may start a step (WSL2). */
  mayContinue(holder: object): boolean {
    if (!this.#displaced.has(holder)) return true;
    const others = this.#lending.has(holder) ? this.#atWork : this.#atWork - 1;
    return others < this.#max;
  }

  take(holder: object): void {
    this.#holders.add(holder);
  }

  takeFromQueue(holder: object, demands: readonly string[]): void {
    this.take(holder);
    this.#wasFanOutLast = demands.includes(FAN_OUT);
    if (this.#wasFanOutLast) this.#fanOuts.add(holder);
  }

  lend(holder: object, rivalDemands: readonly string[]): void {
    this.stopLending(holder);
    const key = JSON.stringify(rivalDemands);
    const lenders = this.#lendersByKey.get(key) ?? { key, rivalDemands, count: 0 };
    lenders.count += 1;
    this.#lendersByKey.set(key, lenders);
    this.#lending.set(holder, lenders);
    this.#displaced.add(holder);
  }

  stopLending(holder: object): void {
    const lenders = this.#lending.get(holder);
    if (lenders === undefined) return;
    this.#lending.delete(holder);
    lenders.count -= 1;
    if (lenders.count === 0) this.#lendersByKey.delete(lenders.key);
  }

  /** Gives a holder that starts a step the full use of its slot again. */
  reclaim(holder: object): void {
    if (this.#displaced.delete(holder)) this.stopLending(holder);
  }

  release(holder: object): void {
    if (!this.#holders.delete(holder)) return;
    this.reclaim(holder);
    this.#fanOuts.delete(holder);
  }

  get #atWork(): number {
    return this.#holders.size - this.#lending.size;
  }
}
