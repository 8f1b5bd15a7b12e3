/**
 * Limits the handlers of one operation while they fail at their deadline. Handlers that obey their signal never succeed
 * late, so `SlotLimit` learns nothing from them, and each would get its connection just before it gives up.
 *
 * A handler is _late_ if it ends at or after its deadline. A _sign_ of a queue is four late handlers in a row that no
 * younger one has overtaken. `OperationLoad` defines answers and the rate.
 *
 * OL1. A limit begins at a sign that consists of failures, if so many handlers run that they must be in a queue.
 *      Lucky answers from a long queue overstate the rate, so a queue that `LastingQueue` has found is enough too.
 * OL2. The first limit is what the rate finishes in a third of a timeout. Another sign makes it two. A third shows that
 *      no limit helps: it ends, and stays away for as long as the trouble has lasted. Only an answer that comes two
 *      timeouts after a sign restarts this count, because long polls are also answered now and then.
 * OL3. Answers steer the limit, so that a handler takes a quarter of the way from their lowest mean to the timeout.
 *      Each adds at most one slot, because the first answers after a sign overstate the rate.
 * OL4. Only as many calls wait as can start in time. The oldest are skipped, unless they have much time left.
 * OL5. The limit ends when it has not been reached for a timeout.
 */
import { OperationLoad, type Place } from "./operation-load.js";

export interface Run extends Place {
  readonly limit: OperationLimit;
}

interface Lateness {
  readonly hasFailed: boolean;
  /** From the handler's start to its deadline. */
  readonly hadMs: number;
  readonly isQueueLasting: boolean;
}

const LATE_IN_A_ROW = 4;
/** A handler that had less of the usual timeout does not show that the limit is too high. */
const HAD_SHARE_MIN = 0.6;
const SLOTS_MIN = 2;
const FIRST_SHARE = 0.35;
const AIM_SHARE = 0.25;
/** In usual timeouts: how long a sign and the lowest mean count, and how much time left spares a waiting call. */
const SIGN_TIMEOUTS = 2;
const LOWEST_TIMEOUTS = 20;
const SPARED_TIMEOUTS = 1.5;

export class OperationLimit {
  /** Infinity while there is no limit. */
  value = Infinity;
  /** The calls that wait. The queue counts them only while there is a limit. */
  waiting = 0;
  readonly load: OperationLoad = new OperationLoad();
  #lateInARow = 0;
  #signsInARow = 0;
  /** Handlers up to this number started before the latest sign, and say nothing about the limit that followed it. */
  #lastBeforeSign = 0;
  #lowestMs = 0;
  #lowestAtMs = -Infinity;
  #signAtMs = -Infinity;
  #provenAtMs = 0;
  #reachedAtMs = 0;
  #pausedUntilMs = -Infinity;

  /** How many more handlers may start. */
  get free(): number {
    return this.value - this.load.running;
  }

  /** The first limit of OL2. */
  get fitting(): number {
    return Math.max(SLOTS_MIN, Math.ceil(this.load.rate * FIRST_SHARE * this.load.usualTimeoutMs));
  }

  /** Whether the limit has yet to show that it helps. Until then, the dependency may as well hang. */
  get isInDoubt(): boolean {
    return this.#signsInARow > 0;
  }

  /** Whether the waiting calls would need over half of the time that a handler leaves of its timeout. */
  get isCrowded(): boolean {
    const handlersPerSlot = this.load.usualTimeoutMs / this.#aimMs;
    const startableInTime = this.value * (handlersPerSlot - 1);
    return this.waiting > Math.max(1, startableInTime / 2);
  }

  get #aimMs(): number {
    return this.#lowestMs + AIM_SHARE * (this.load.usualTimeoutMs - this.#lowestMs);
  }

  /** Decides whether to reject a waiting call. Ask for the oldest first. */
  skips(leftMs: number): boolean {
    return this.isCrowded && !this.spares(leftMs); // OL4
  }

  spares(leftMs: number): boolean {
    return leftMs > SPARED_TIMEOUTS * this.load.usualTimeoutMs;
  }

  /** Call it before a handler starts or frees its slot. */
  expire(nowMs: number): void {
    if (this.free <= 0) this.#reachedAtMs = nowMs;
    else if (nowMs - this.#reachedAtMs > this.load.usualTimeoutMs) this.value = Infinity; // OL5
  }

  start(timeoutMs: number): Run {
    const { load } = this;
    // Under a limit, calls with long timeouts start more often than they are made.
    if (this.value === Infinity) load.followTimeout(timeoutMs);
    load.started += 1;
    load.running += 1;
    return { limit: this, number: load.started, running: load.running };
  }

  answered(run: Run, ranMs: number, nowMs: number): void {
    if (run.number <= this.#lastBeforeSign) return;
    this.load.answered(run, ranMs);
    this.#lateInARow = 0;
    if (nowMs - this.#signAtMs >= SIGN_TIMEOUTS * this.load.usualTimeoutMs) {
      this.#signsInARow = 0;
      this.#provenAtMs = nowMs;
    }
    if (this.value !== Infinity) this.#steer(ranMs, nowMs);
  }

  late(run: Run, lateness: Lateness, nowMs: number): void {
    if (!this.#counts(run, lateness)) return;
    this.#lateInARow += 1;
    const isSign = this.#lateInARow >= Math.min(LATE_IN_A_ROW, this.value);
    if (!isSign) return;
    if (this.value === Infinity) {
      const isQueued = lateness.isQueueLasting || this.load.excess(lateness.hadMs) >= 1; // OL1
      if (!isQueued || nowMs < this.#pausedUntilMs) return;
      this.#signsInARow = 0;
    }
    this.#cut(nowMs);
  }

  /** Whether a late handler counts towards a sign: without a limit if it failed, and under one if it had enough time. */
  #counts(run: Run, { hasFailed, hadMs }: Lateness): boolean {
    if (run.number <= this.#lastBeforeSign || !this.load.mayHaveQueued(run)) return false;
    return this.value === Infinity ? hasFailed : hadMs >= HAD_SHARE_MIN * this.load.usualTimeoutMs;
  }

  /** The limit that follows a sign (OL2). */
  get #limitAfterSign(): number {
    if (this.#signsInARow === 0) return Math.max(SLOTS_MIN, Math.min(Math.ceil(this.value / 2), this.fitting));
    return this.#signsInARow === 1 ? SLOTS_MIN : Infinity;
  }

  /** Acts on a sign. */
  #cut(nowMs: number): void {
    this.value = this.#limitAfterSign;
    if (this.value === Infinity) this.#pausedUntilMs = nowMs + (nowMs - this.#provenAtMs);
    this.#signsInARow += 1;
    this.#signAtMs = nowMs;
    this.#lateInARow = 0;
    this.#lastBeforeSign = this.load.started;
    this.#reachedAtMs = nowMs;
    this.#lowestMs = 0;
    this.#lowestAtMs = -Infinity;
    this.load.restartMeans();
  }

  /** Moves the limit after an answer (OL3). */
  #steer(ranMs: number, nowMs: number): void {
    const { meanMs, rate, usualTimeoutMs } = this.load;
    if (meanMs < this.#lowestMs || nowMs - this.#lowestAtMs > LOWEST_TIMEOUTS * usualTimeoutMs) {
      this.#lowestMs = Math.min(meanMs, usualTimeoutMs);
      this.#lowestAtMs = nowMs;
    }
    const aimed = Math.max(SLOTS_MIN, Math.ceil(rate * this.#aimMs));
    if (ranMs >= this.#aimMs) this.value = Math.min(this.value, aimed);
    else if (aimed > this.value) this.value += 1;
  }
}
