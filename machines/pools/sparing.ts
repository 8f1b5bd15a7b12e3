/**
 * When a member of a pool that keeps failing is spared: a circuit breaker for each, like Envoy's outlier detection.
 *
 * Timeouts may come from waiting, and then sparing one member only overloads the others.
 *
 * SPR1. A timeout spares a member only if another one is idle, or has far fewer timeouts.
 * SPR2. When all the others time out too, such a member returns early. It does so once until it answers a call, so a
 *       member that hangs stays out.
 * SPR3. Once all members have timed out together, one that still answers calls is not blamed for timeouts until it has
 *       caught up. Otherwise a member that joins or returns with an empty queue would make outliers of the rest.
 */
import type { SpareOptions } from "../node/spare-options.js";

export interface Sparable {
  readonly health: MemberHealth;
  readonly isSpared: boolean;
  /** Its unanswered calls. */
  readonly load: number;
}

/** The weight of the latest call in `timeoutShare`. */
const GAIN = 1 / 16;
const OUTLIER_FACTOR = 3;
const OVERLOADED_SHARE = 0.1;
const CAUGHT_UP_SHARE = 0.01;

/** How one member's recent calls have ended. */
export class MemberHealth {
  /** Calls that failed since the last one that did not. */
  failures = 0;
  /** A moving average, from 0 to 1. */
  timeoutShare = 0;
  wasLastFailureTimeout = false;
  /** Counts all its answers. */
  answers = 0;
  #hasReturnedEarly = false;
  #isCatchingUp = false;

  answered(): void {
    this.failures = 0;
    this.answers++;
    this.timeoutShare *= 1 - GAIN;
    this.#isCatchingUp &&= this.timeoutShare > CAUGHT_UP_SHARE;
    this.#hasReturnedEarly = false;
  }

  /** `answersBefore` is what `answers` was when the member got the call. */
  failed(isTimeout: boolean, answersBefore: number): void {
    const hasOnlyWaited = isTimeout && this.#isCatchingUp && this.answers > answersBefore; // SPR3
    if (!hasOnlyWaited) this.failures++;
    this.timeoutShare += GAIN * (Number(isTimeout) - this.timeoutShare);
    this.wasLastFailureTimeout = isTimeout;
  }

  /** Notes that the whole pool is overloaded. Returns whether the member is to return early. */
  poolOverloaded(isSpared: boolean): boolean {
    this.#isCatchingUp = true;
    if (!isSpared || !this.wasLastFailureTimeout || this.#hasReturnedEarly) return false; // SPR2
    this.failures = 0;
    this.#hasReturnedEarly = true;
    return true;
  }
}

/** At most half of the ready members are spared: when more fail, the cause is likely one that all have. */
export function isToSpare(member: Sparable, ready: readonly Sparable[], { afterFailures }: SpareOptions): boolean {
  const { failures, wasLastFailureTimeout, timeoutShare } = member.health;
  if (member.isSpared || failures < afterFailures) return false;
  const isOutlier = ready.some((peer) => peer !== member && keepsUp(peer, timeoutShare / OUTLIER_FACTOR));
  if (wasLastFailureTimeout && !isOutlier) return false; // SPR1
  return 2 * (ready.filter(({ isSpared }) => isSpared).length + 1) <= ready.length;
}

/** Whether calls time out at every member that is not spared. */
export function isOverloaded(ready: readonly Sparable[]): boolean {
  return !ready.some((member) => keepsUp(member, OVERLOADED_SHARE));
}

function keepsUp({ isSpared, load, health }: Sparable, timeoutShareMax: number): boolean {
  return !isSpared && (load === 0 || health.timeoutShare < timeoutShareMax);
}
