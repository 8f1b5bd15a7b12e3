/**
 * Notices that an operation keeps losing its calls to a queue inside its handlers. Where no limit acts, no call waits at
 * the node, so nothing else would warn. `OperationLoad` defines answers.
 *
 * LQ1. A queue that is just too long shows as slow answers between the lost calls. Long polls and a hung dependency do
 *      not keep giving those.
 * LQ2. A longer queue shows in the number of handlers. A warning needs more of them than a limit does, because a wrong
 *      limit soon ends, while a warning sends someone to look.
 * LQ3. Failures after quick answers do not count, because a hung dependency gives just those.
 * LQ4. A queue lasts when it has shown for two timeouts in a row.
 */
import type { OperationLoad, Place } from "./operation-load.js";

const EXCESS_MIN = 1.2;
/** A handler that had less of the timeout was late because its call had waited at the node. */
const HAD_SHARE_MIN = 0.9;
const LASTING_TIMEOUTS = 2;

export class LastingQueue {
  readonly #load: OperationLoad;
  #sinceMs = 0;
  #seenAtMs = -Infinity;
  #slowAnswerAtMs = -Infinity;

  constructor(load: OperationLoad) {
    this.#load = load;
  }

  /** Whether the queue has cost a call within the last timeout. */
  isSeen(nowMs: number): boolean {
    return nowMs - this.#seenAtMs <= this.#load.usualTimeoutMs;
  }

  /** Call it after the load has learned of the answer. */
  answered(nowMs: number): void {
    if (this.#load.wasQuick) this.#seenAtMs = -Infinity;
    this.#slowAnswerAtMs = this.#load.wasQuick ? -Infinity : nowMs;
  }

  /** Notes a handler that had `hadMs`, and has ended at or after its deadline. Returns whether the queue lasts. */
  late(place: Place, hasFailed: boolean, hadMs: number, nowMs: number): boolean {
    const load = this.#load;
    const timeoutMs = load.usualTimeoutMs;
    if (!load.mayHaveQueued(place) || (hasFailed && load.wasQuick)) return false; // LQ3
    const isAmongSlowAnswers = nowMs - this.#slowAnswerAtMs <= timeoutMs && hadMs >= HAD_SHARE_MIN * timeoutMs; // LQ1
    if (!isAmongSlowAnswers && load.excess(hadMs) < EXCESS_MIN) return false; // LQ2
    if (!this.isSeen(nowMs)) this.#sinceMs = nowMs;
    this.#seenAtMs = nowMs;
    return nowMs - this.#sinceMs >= LASTING_TIMEOUTS * timeoutMs; // LQ4
  }
}
