/**
 * Decides whether a root's event loop keeps lagging, and which standby should take over. Lag is how late a timer fires,
 * averaged over a period. Each candidate calls `sample` for its own timers. A root that `isLagging` collects the `report`
 * of the others, passes them to `successorAmong`, and calls `resigned` if it hands over.
 *
 * RL1. A root lags if four of its last five periods did, including the latest. One stall, however long, is one period.
 * RL2. A successor has been clearly faster for twenty periods, or since its start. So equally busy replicas keep their root.
 * RL3. A former root attributes its lag to the role, unless it goes on lagging. No root resigns for a similar lag while a
 *      replica reports that. The report expires only when no root has lagged for a long time.
 */

export interface LagReport {
  /** The replica's lag in its bad periods, in milliseconds. Null if it is unknown, or the replica cannot take over. */
  readonly lagMs: number | null;
  /** The lag that being the root has caused in this replica, in milliseconds, or 0. */
  readonly roleLagMs: number;
}

/** A task takes some twenty iterations of the root's event loop, so this lag delays it by more than a second. */
const LAGGING_MS = 40;
/** One lag is clearly less than another if it is this many times shorter. */
const CLEAR_FACTOR = 4;
const RECENT_PERIODS = 5;
const KEPT_PERIODS = 20;
const ROLE_LAG_PERIODS = 300;

export class RootLag {
  readonly #periodMs: number;
  /** The lag of each finished period, newest first. */
  #periods: readonly number[] = [];
  #periodStartMs: number;
  #sumMs = 0;
  #samples = 0;
  #isRoot = false;
  /** How many periods have ended since the replica became the root, or stopped being it. */
  #periodsInRole = 0;
  #roleLagMs = 0;
  #roleLagUntilMs = -Infinity;

  constructor(periodMs: number, nowMs: number) {
    this.#periodMs = periodMs;
    this.#periodStartMs = nowMs;
  }

  /** The lag that has lasted through the recent periods, in milliseconds. */
  get lagMs(): number {
    return Math.min(this.#periods[0] ?? 0, nthLargest(this.#periods.slice(0, RECENT_PERIODS), 4)); // RL1
  }

  get isLagging(): boolean {
    return this.#isRoot && this.#periodsInRole >= RECENT_PERIODS && this.lagMs >= LAGGING_MS;
  }

  /** Whether an earlier lag is over for long enough that another one is news. */
  get isCalm(): boolean {
    return this.#badLagMs < LAGGING_MS;
  }

  /** Takes how late a timer has fired. Returns true if that ends a period. */
  sample(lateMs: number, isRoot: boolean, nowMs: number): boolean {
    if (isRoot !== this.#isRoot) this.#periodsInRole = 0;
    this.#isRoot = isRoot;
    this.#sumMs += lateMs;
    this.#samples += 1;
    if (nowMs - this.#periodStartMs < this.#periodMs) return false;
    this.#endPeriod(nowMs);
    return true;
  }

  /** Answers a lagging root. */
  report(nowMs: number): LagReport {
    this.#roleLagUntilMs = nowMs + ROLE_LAG_PERIODS * this.#periodMs; // RL3
    return { lagMs: this.#periods.length < RECENT_PERIODS ? null : this.#badLagMs, roleLagMs: this.#roleLagMs };
  }

  /** Returns the key of the fastest replica, or null if the root should stay. */
  successorAmong(reports: ReadonlyMap<string, LagReport>): string | null {
    if (!this.isLagging) return null;
    const clearlyLessMs = this.lagMs / CLEAR_FACTOR;
    let successor: string | null = null;
    let leastMs = clearlyLessMs; // RL2
    for (const [replica, { lagMs, roleLagMs }] of reports) {
      if (roleLagMs >= clearlyLessMs) return null; // RL3
      if (lagMs === null || lagMs >= leastMs) continue;
      successor = replica;
      leastMs = lagMs;
    }
    return successor;
  }

  /** The root hands over because of its lag. */
  resigned(nowMs: number): void {
    this.#roleLagMs = this.lagMs; // RL3
    this.#roleLagUntilMs = nowMs + ROLE_LAG_PERIODS * this.#periodMs;
  }

  /** Leaves out two earlier periods, such as those of the start. */
  get #badLagMs(): number {
    return Math.max(this.#periods[0] ?? 0, nthLargest(this.#periods, 3));
  }

  #endPeriod(nowMs: number): void {
    this.#periods = [this.#sumMs / this.#samples, ...this.#periods].slice(0, KEPT_PERIODS);
    this.#periodStartMs = nowMs;
    this.#sumMs = 0;
    this.#samples = 0;
    this.#periodsInRole += 1;
    const isVerdictDue = !this.#isRoot && this.#periodsInRole === RECENT_PERIODS;
    const lagsWithoutRole = isVerdictDue && this.lagMs >= this.#roleLagMs / 2;
    if (lagsWithoutRole || nowMs >= this.#roleLagUntilMs) this.#roleLagMs = 0; // RL3
  }
}

/** Counts from 1, and returns 0 if there are fewer values. */
function nthLargest(values: readonly number[], rank: number): number {
  return values.toSorted((one, other) => other - one)[rank - 1] ?? 0;
}
