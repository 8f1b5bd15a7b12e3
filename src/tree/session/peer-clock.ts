/**
 * Estimates a peer's monotonic clock from the times at which it wrote its frames.
 *
 * The fastest frame gives the best estimate, so a late one lowers it only by what clock drift could explain.
 */

/** How much faster than the peer's our clock may run. */
const DRIFT_MAX = 0.05;

export class PeerClock {
  #offsetMs: number;
  #observedAtMs: number;

  constructor(peerMs: number, nowMs: number) {
    this.#offsetMs = peerMs - nowMs;
    this.#observedAtMs = nowMs;
  }

  observe(writtenAtMs: number | undefined, nowMs: number): void {
    if (writtenAtMs === undefined) return;
    this.#offsetMs = Math.max(writtenAtMs - nowMs, this.#offsetMs - DRIFT_MAX * (nowMs - this.#observedAtMs));
    this.#observedAtMs = nowMs;
  }

  /** The peer's time at a time of ours. */
  at(nowMs: number): number {
    return nowMs + this.#offsetMs;
  }
}
