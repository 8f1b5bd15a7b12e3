/**
 * Limits the events in one request to an actor. They are answered together, so with slow steps or a slow schema a request
 * of all waiting events would outlast every caller. Only the time that further events add counts, so a distant link stays full.
 */

/** The share of a caller's timeout that the other events of its request may take. */
const TIMEOUT_SHARE = 0.2;
/** The quickest request stands for the round trip up to this share of the timeout: it may have had many events. */
const ROUND_TRIP_SHARE_MAX = 0.5;
/** A request of one event cannot show what another would add. */
const EVENTS_MIN = 2;

export class BatchLimit {
  #quickestMs = Infinity;
  #perEventMs = 0;

  /** Notes a request whose first event had this timeout. */
  answered(events: number, durationMs: number, timeoutMs: number): void {
    const roundTripMs = Math.min(this.#quickestMs, ROUND_TRIP_SHARE_MAX * timeoutMs);
    if (durationMs < roundTripMs) this.#quickestMs = durationMs;
    else if (events > 1) this.#perEventMs = (durationMs - roundTripMs) / (events - 1);
  }

  /** How many events a request may have whose first has this timeout. */
  eventsMax(timeoutMs: number): number {
    if (this.#perEventMs === 0) return Infinity;
    return Math.max(EVENTS_MIN, 1 + Math.floor((TIMEOUT_SHARE * timeoutMs) / this.#perEventMs));
  }
}
