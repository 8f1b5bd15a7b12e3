/**
 * Limits the events in one request to an actor. They are answered together, so with slow steps a request of all waiting
 * events would outlast every caller. The host reports its steps, so a long round trip or a slow commit lowers nothing.
 */
import { TrialLimit } from "./trial-limit.js";

/** The share of a caller's timeout that the other events of its request may take. */
const TIMEOUT_SHARE = 0.2;

export interface AnsweredRequest {
  readonly events: number;
  readonly durationMs: number;
  /** The part of the duration that the host has reported for its steps. */
  readonly stepsMs: number;
  /** Of its first event. */
  readonly timeoutMs: number;
  /** An earlier attempt may have taken some of its steps, so that it only seems quick. */
  readonly isRepeated: boolean;
}

/** How long the steps of a request may take whose first event has this timeout. */
export function stepsMaxMsFor(timeoutMs: number): number {
  return TIMEOUT_SHARE * timeoutMs;
}

export class BatchLimit {
  #perEventMs = 0;
  readonly #trial = new TrialLimit();

  answered({ events, durationMs, stepsMs, timeoutMs, isRepeated }: AnsweredRequest): void {
    this.#perEventMs = Math.max(stepsMs / events, isRepeated ? this.#perEventMs : 0);
    if (!isRepeated) this.#trial.answered(events, durationMs - stepsMs, timeoutMs);
  }

  /** How many events a request may have whose first has this timeout. */
  eventsMax(timeoutMs: number): number {
    if (this.#perEventMs === 0) return this.#trial.eventsMax;
    return Math.min(this.#trial.eventsMax, 1 + Math.floor(stepsMaxMsFor(timeoutMs) / this.#perEventMs));
  }
}
