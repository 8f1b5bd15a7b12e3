/**
 * Limits the events in one request to a live actor. They are answered together, so with a slow schema a request of all
 * waiting events would outlast every caller. Only the time that further events add counts, so a distant link stays full.
 */

/** The share of a caller's timeout that the other events of its request may take. */
const TIMEOUT_SHARE = 0.2;
/** A request of one event cannot show what another would add. */
const EVENTS_MIN = 2;

export class BatchLimit {
  #quickestMs = Infinity;
  #perEventMs = 0;

  answered(events: number, durationMs: number): void {
    this.#quickestMs = Math.min(this.#quickestMs, durationMs);
    if (events > 1) this.#perEventMs = (durationMs - this.#quickestMs) / (events - 1);
  }

  /** Whether a request of so many events, whose first has this timeout, can take another. */
  hasRoom(events: number, timeoutMs: number): boolean {
    return events < EVENTS_MIN || events * this.#perEventMs <= TIMEOUT_SHARE * timeoutMs;
  }
}
