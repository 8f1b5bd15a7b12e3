/**
 * What a queue does about handlers that succeed after their calls have timed out. Without `concurrency`, it runs fewer at
 * once. A number that the user has set is exact, so only the warning names a lower one.
 */
import type { TimedCall } from "../../calls/load-shedder.js";
import type { NodeCore } from "../core/core.js";
import { noteOverload } from "../core/overload.js";
import { SlotLimit, type Success } from "./slot-limit.js";
import { addLimit } from "../core/handler-limits.js";

export const SPREAD = "spread the calls over more processes, or call less often";
export const LONGER_TIMEOUT = "give them a longer timeoutMs";
export const SET_CONCURRENCY = "set its concurrency to what their bottleneck can serve at once";
export const RAISE_CONCURRENCY: string = `raise its concurrency, ${SPREAD}`;

/** The suggested number aims at handlers that take this share of their timeout. */
const TIMEOUT_SHARE = 0.25;
const LEFT_SHARE_MIN = 0.8;
/** How long a handler that was too slow decides the advice, in timeouts. */
const ADVICE_TIMEOUTS = 3;

export class LateSuccesses {
  /**
   * How long the latest event-loop iteration with a success went on after it. An answer leaves only when its iteration
   * ends, so behind handlers that compute it is late even if its own handler was in time.
   */
  blockedMs = 0;
  readonly #core: NodeCore;
  readonly #limit = new SlotLimit();
  #advice = RAISE_CONCURRENCY;
  #adviceUntilMs = -Infinity;
  #isMeasuring = false;

  constructor(core: NodeCore) {
    this.#core = core;
    addLimit(core, this);
  }

  get slots(): number {
    const { concurrency, isConcurrencySet } = this.#core.options;
    return isConcurrencySet ? concurrency : Math.min(concurrency, this.#limit.slots);
  }

  get lowest(): number {
    this.expire(this.#core.now());
    return this.slots;
  }

  count(startedAtMs: number, change: 1 | -1): void {
    this.#limit.count(startedAtMs, change);
  }

  /** What the warning of an overload advises. */
  get remedy(): string {
    if (this.slots < this.#core.options.concurrency)
      return `it now runs ${this.#limit.value} handlers at once; ${SPREAD}`;
    return this.#core.now() < this.#adviceUntilMs ? this.#advice : RAISE_CONCURRENCY;
  }

  /** A limit changes the handlers' durations faster than a shedder learns them, so under one only young calls start. */
  skips({ deadlineAtMs, timeoutMs }: TimedCall, nowMs: number): boolean {
    return this.slots < this.#core.options.concurrency && deadlineAtMs - nowMs < LEFT_SHARE_MIN * timeoutMs;
  }

  expire(nowMs: number): void {
    this.#limit.expire(nowMs);
  }

  add(name: string, success: Success, nowMs: number): void {
    const { busy } = success;
    const core = this.#core;
    this.#limit.succeeded(success, nowMs);
    const ranMs = nowMs - success.startedAtMs;
    if (ranMs > success.timeoutMs || nowMs < this.#adviceUntilMs) this.#measureIteration(nowMs);
    else this.blockedMs = 0;
    if (ranMs <= success.timeoutMs) return;
    const fewer = Math.ceil((busy * TIMEOUT_SHARE * success.timeoutMs) / ranMs);
    const helpsToLower = core.options.isConcurrencySet && success.isLate && fewer < busy;
    const otherwise = success.isLate && !core.options.isConcurrencySet ? SET_CONCURRENCY : LONGER_TIMEOUT;
    const first = helpsToLower ? `lower its concurrency to about ${fewer}` : otherwise;
    this.#advice = `its handlers succeed after their calls have timed out; ${first}, ${SPREAD}`;
    this.#adviceUntilMs = nowMs + ADVICE_TIMEOUTS * ranMs;
    // Under a high concurrency no call waits, so nothing else would warn.
    if (helpsToLower && this.#limit.value < busy) noteOverload(core, { target: core.path, name, remedy: this.#advice });
  }

  #measureIteration(nowMs: number): void {
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    this.#core.options.clock.defer(() => {
      this.#isMeasuring = false;
      this.blockedMs = this.#core.now() - nowMs;
    });
  }
}
