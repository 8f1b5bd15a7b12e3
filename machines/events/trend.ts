/**
 * Tells a batch that its target works off from an overload. In both, events get old. Only in an overload would dropping
 * them help, because only there do more events come than the target takes.
 *
 * A backlog's _trend_ compares those two counts over a _period_: at least a quarter of the events' wait, and then until
 * the target takes the next event. A period in which the backlog has shrunk does not count as waiting. The other periods
 * do, so a backlog that grows again and again still expires.
 */
import type { PeriodEnd } from "../node/hindrance.js";

const PERIODS_PER_WAIT = 4;
/** A batch from another process arrives in parts. So the counts of added and taken events begin after this share of a period. */
const ARRIVAL_SHARE = 1 / 8;
const REPORTS_PER_PERIOD = 16;

export class Trend {
  latestEnd: PeriodEnd | null = null;
  readonly periodMs: number;
  readonly #arrivedAtMs: number;
  #sinceMs: number;
  /** The events that were added in this period, less those that were taken. */
  #growth = 0;
  #untoldCount = 0;

  /** `waitMs` is how long an event may wait. */
  constructor(waitMs: number, nowMs: number) {
    this.periodMs = waitMs / PERIODS_PER_WAIT;
    this.#arrivedAtMs = nowMs + this.periodMs * ARRIVAL_SHARE;
    this.#sinceMs = nowMs;
  }

  noteAdded(count: number, nowMs: number): void {
    if (nowMs > this.#arrivedAtMs) this.#growth += count;
    this.#untoldCount += count;
  }

  /** Returns how many events were added since the last call. */
  takeAddedCount(): number {
    const count = this.#untoldCount;
    this.#untoldCount = 0;
    return count;
  }

  /** Returns the end of the period, if that has come. */
  noteTaken(count: number, nowMs: number): PeriodEnd | null {
    if (nowMs > this.#arrivedAtMs) this.#growth -= count;
    return nowMs - this.#sinceMs < this.periodMs ? null : { atMs: nowMs, hasShrunk: this.#growth < 0 };
  }

  /** Whether a period that has ended where the backlog's oldest events wait also ends this one. */
  isNews({ atMs }: PeriodEnd): boolean {
    return atMs > this.#sinceMs;
  }

  /** Returns how much longer the waiting events may wait, in milliseconds. */
  endPeriod(end: PeriodEnd): number {
    const gainedMs = end.hasShrunk ? end.atMs - this.#sinceMs : 0;
    this.latestEnd = end;
    this.#sinceMs = end.atMs;
    this.#growth = 0;
    return gainedMs;
  }
}

/** How often a process tells of the events that it has added behind those which wait in another one. */
export function growthReportMs(waitMs: number): number {
  return waitMs / PERIODS_PER_WAIT / REPORTS_PER_PERIOD;
}
