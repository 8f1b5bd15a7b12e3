/**
 * Decides how many handlers a node runs at once while they succeed only after their calls have timed out. Such calls
 * wait inside their handlers, for a connection or for the event loop, where none can be skipped.
 *
 * It judges a _round_ at a time: several successes, over at least one timeout. A _trial_ lasts from the first limit until
 * there is none again. A _cut_ lowers the limit so that handlers should take a quarter of the timeout. By Little's law,
 * handlers that complete at a given rate take `limit / rate` each, unless they need longer even when they run alone.
 *
 * SLM1. Only successes count, so errors and hung handlers set no limit.
 * SLM2. A limit needs two rounds in a row that are nearly all late, and a sign of a queue: the handlers keep getting
 *       slower, or take all slots. A dependency that is merely slow gives no such sign.
 * SLM3. A limit is a trial. It ends if a cut leaves the handlers slow, and if it has never helped, the next trial waits
 *       twice as long as the last one did.
 * SLM4. The limit grows in each round until the handlers get slow, and is then cut. It doubles while they complete
 *       faster than the bottleneck used to allow, so it soon follows a recovery.
 * SLM5. The limit ends when no call waits for it, or when no success renews it.
 * SLM6. Handlers that started before the trial do not count against it, because a few slow ones would take all its slots.
 */

export interface Success {
  readonly startedAtMs: number;
  readonly timeoutMs: number;
  /** Whether its call had timed out, and its operation has been in time before. */
  readonly isLate: boolean;
  /** The slots that were taken when it ended, and whether a call waited for one. */
  readonly busy: number;
  readonly isAnyWaiting: boolean;
}

interface Trial {
  readonly startedAtMs: number;
  /** The time of the latest cut, until a handler that has started since has succeeded. */
  cutAtMs: number | null;
  /** Successes in a millisecond, when the bottleneck was last known to be busy. */
  fullRate: number;
  /** The duration up to which the limit grows. Null until handlers have been quick after the latest cut. */
  ceilingMs: number | null;
  /** Whether the limit has ever made handlers quick. */
  isProven: boolean;
}

const SAMPLES_MIN = 8;
const SLOTS_MIN = 2;
const LATE_SHARE_MIN = 0.75;
/** How much slower the late handlers must get to show a queue. */
const SLOWDOWN_MIN = 1.5;
/** As shares of the timeout: the duration that a cut aims at, and the longest that a cut may leave. */
const AIM_SHARE = 0.25;
const SLOW_SHARE = 0.45;
/** Handlers may get this many times as slow as a cut has left them. */
const CEILING_FACTOR = 1.7;
const LIMIT_GROWTH = 1.08;
/** A rate that is this many times the full rate, beyond chance, shows a recovery. */
const RECOVERY_FACTOR = 1.2;
/** In timeouts: how long a limit lasts without a success, and the pause after a first failed trial. */
const SILENCE_TIMEOUTS = 3;
const PAUSE_TIMEOUTS = 16;

export class SlotLimit {
  /** Infinity while there is no limit. */
  value = Infinity;
  #trial: Trial | null = null;
  /** The slots of handlers that started before the trial. */
  #olderCount = 0;
  #round = new Round(0);
  /** The first of the late rounds in a row. It is kept during the trial. */
  #firstLate: Round | null = null;
  #silentAtMs = -Infinity;
  #pausedUntilMs = -Infinity;
  #pauseTimeouts = PAUSE_TIMEOUTS;

  /** SLM6. Infinity while there is no limit. */
  get slots(): number {
    return this.value + this.#olderCount;
  }

  /** Call it when a handler takes a slot (1) or frees it (-1). */
  count(startedAtMs: number, change: 1 | -1): void {
    if (this.#trial !== null && startedAtMs < this.#trial.startedAtMs) this.#olderCount += change;
  }

  /** Forgets everything but the pause if no handler has succeeded for a while. */
  expire(nowMs: number): void {
    if (nowMs > this.#silentAtMs) this.#end(nowMs); // SLM5
  }

  succeeded(given: Success, nowMs: number): void {
    this.expire(nowMs);
    // Later calls may have only a rest of their timeout, or one so long that the limit would never end.
    const success = { ...given, timeoutMs: this.#firstLate?.timeoutMs ?? given.timeoutMs };
    const earlierMs = this.#trial === null ? this.#silentAtMs : -Infinity;
    this.#silentAtMs = Math.max(earlierMs, nowMs + SILENCE_TIMEOUTS * success.timeoutMs);
    if (this.#trial === null) this.#watch(success, nowMs);
    else this.#adjust(this.#trial, success, nowMs);
  }

  #watch(success: Success, nowMs: number): void {
    const round = this.#round;
    round.add(success, nowMs);
    if (round.count < SAMPLES_MIN || nowMs - round.startedAtMs < round.timeoutMs) return;
    this.#round = new Round(nowMs);
    const earlier = this.#firstLate;
    const isLate = round.lateCount >= LATE_SHARE_MIN * round.count;
    this.#firstLate = isLate ? (earlier ?? round) : null;
    if (!isLate || !success.isLate || earlier === null || nowMs < this.#pausedUntilMs) return;
    if (success.isAnyWaiting || round.meanMs >= SLOWDOWN_MIN * earlier.meanMs) this.#begin(round, success.busy, nowMs); // SLM2
  }

  #begin(round: Round, busy: number, nowMs: number): void {
    this.#olderCount = busy;
    const fullRate = round.rateAt(nowMs);
    this.#trial = { startedAtMs: nowMs, cutAtMs: nowMs, fullRate, ceilingMs: null, isProven: false };
    this.#change(fullRate * AIM_SHARE * round.timeoutMs, nowMs);
  }

  #adjust(trial: Trial, success: Success, nowMs: number): void {
    if (success.startedAtMs < trial.startedAtMs) {
      this.#round.hadOlder = true;
      return;
    }
    if (trial.cutAtMs !== null) {
      if (success.startedAtMs >= trial.cutAtMs) trial.cutAtMs = null;
      this.#round = new Round(nowMs);
      return;
    }
    const round = this.#round;
    round.add(success, nowMs);
    if (round.count < Math.min(SAMPLES_MIN, this.value) || nowMs - round.startedAtMs < round.timeoutMs) return;
    // The mean of the successes would leave out the slow handlers that still run.
    const meanMs = this.value / round.rateAt(nowMs);
    if (!round.hadWaiting) this.#end(nowMs); // SLM5
    else if (round.hadOlder && meanMs > SLOW_SHARE * round.timeoutMs) this.#change(this.value, nowMs);
    else if (trial.ceilingMs === null) this.#judgeCut(trial, meanMs, round.timeoutMs, nowMs);
    else if (meanMs <= trial.ceilingMs) this.#grow(trial, round, nowMs);
    else this.#cut(trial, round, nowMs);
  }

  #judgeCut(trial: Trial, meanMs: number, timeoutMs: number, nowMs: number): void {
    if (meanMs > SLOW_SHARE * timeoutMs) return this.#giveUp(trial, timeoutMs, nowMs); // SLM3
    const quickMs = Math.max(meanMs, AIM_SHARE * timeoutMs);
    trial.ceilingMs = CEILING_FACTOR * quickMs;
    trial.isProven = true;
    this.#change(Math.max(this.value, (trial.fullRate * (quickMs + trial.ceilingMs)) / 2), nowMs);
  }

  /** SLM4 */
  #grow(trial: Trial, round: Round, nowMs: number): void {
    const expected = trial.fullRate * (nowMs - round.startedAtMs);
    const hasRecovered = round.count > RECOVERY_FACTOR * expected + Math.sqrt(expected);
    if (hasRecovered) trial.fullRate = round.rateAt(nowMs);
    this.#change(Math.ceil((hasRecovered ? 2 : LIMIT_GROWTH) * this.value), nowMs);
  }

  #cut(trial: Trial, round: Round, nowMs: number): void {
    trial.fullRate = round.rateAt(nowMs);
    trial.ceilingMs = null;
    trial.cutAtMs = nowMs;
    this.#change(trial.fullRate * AIM_SHARE * round.timeoutMs, nowMs);
  }

  #change(value: number, nowMs: number): void {
    this.value = Math.max(SLOTS_MIN, Math.round(value));
    this.#round = new Round(nowMs);
  }

  #giveUp(trial: Trial, timeoutMs: number, nowMs: number): void {
    this.#end(nowMs);
    if (trial.isProven) return;
    this.#pausedUntilMs = nowMs + this.#pauseTimeouts * timeoutMs;
    this.#pauseTimeouts *= 2;
  }

  #end(nowMs: number): void {
    if (this.#trial?.isProven === true) this.#pauseTimeouts = PAUSE_TIMEOUTS;
    this.value = Infinity;
    this.#trial = null;
    this.#firstLate = null;
    this.#round = new Round(nowMs);
  }
}

class Round {
  readonly startedAtMs: number;
  count = 0;
  lateCount = 0;
  hadWaiting = false;
  /** Whether a handler from before the trial has succeeded meanwhile. It may have delayed the others. */
  hadOlder = false;
  #ranSumMs = 0;
  #timeoutSumMs = 0;

  constructor(startedAtMs: number) {
    this.startedAtMs = startedAtMs;
  }

  get meanMs(): number {
    return this.#ranSumMs / this.count;
  }

  /** The mean of the calls' timeouts. */
  get timeoutMs(): number {
    return this.#timeoutSumMs / this.count;
  }

  /** Successes in a millisecond. */
  rateAt(nowMs: number): number {
    return this.count / (nowMs - this.startedAtMs);
  }

  add({ startedAtMs, timeoutMs, isLate, isAnyWaiting }: Success, nowMs: number): void {
    this.count += 1;
    this.lateCount += Number(isLate);
    this.hadWaiting ||= isAnyWaiting;
    this.#ranSumMs += nowMs - startedAtMs;
    this.#timeoutSumMs += timeoutMs;
  }
}
