/**
 * Spreads a burst of outcomes over several iterations of the event loop, in the order of their arrival.
 *
 * Callers that get their outcomes together also send their next requests together, and then client and host work by turns.
 * With the burst spread out, the host decides the first requests while the client prepares the rest. To the caller, a paced
 * outcome is the same as one that the network delayed.
 */
import type { Clock } from "../../base/time/clock.js";

/** No further call is delivered in an iteration that has delivered so many outcomes. */
export const OUTCOMES_PER_TURN = 32;

export class OutcomePacer {
  readonly #clock: Clock;
  /** Bounded by the flow window: a waiting call keeps its permit. */
  readonly #waiting: { readonly count: number; readonly resume: () => void }[] = [];
  #deliveredInTurn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns null if a call's `count` outcomes may be delivered now. `unanswered` counts all open proposals. */
  admit(count: number, unanswered: number): Promise<void> | null {
    if (this.#isTurnFull) return new Promise((resume) => this.#waiting.push({ count, resume }));
    if (unanswered > OUTCOMES_PER_TURN) this.#count(count);
    return null;
  }

  get #isTurnFull(): boolean {
    return this.#deliveredInTurn >= OUTCOMES_PER_TURN;
  }

  #count(count: number): void {
    if (this.#deliveredInTurn === 0) this.#clock.defer(() => this.#nextTurn());
    this.#deliveredInTurn += count;
  }

  #nextTurn(): void {
    this.#deliveredInTurn = 0;
    while (!this.#isTurnFull) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      this.#count(next.count);
      next.resume();
    }
  }
}
