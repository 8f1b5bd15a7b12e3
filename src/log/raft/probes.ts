/**
 * Tells a running member's answer from a frame that was delayed or repeated. A probe carries a random number, and only an answer
 * that returns this number within `silenceMs` counts.
 */
import { randomNumber } from "./identity.js";
import type { ResolvedRaftOptions } from "./options.js";

export class Probes {
  readonly #options: ResolvedRaftOptions;
  readonly #sentMs = new Map<string, number>();
  #nonce = 0;
  #untilMs = -Infinity;

  constructor(options: ResolvedRaftOptions) {
    this.#options = options;
  }

  /** Returns the number to send to this member, or null if it was probed within the last heartbeat interval. */
  next(member: string): number | null {
    const { clock, random, silenceMs, settings } = this.#options;
    const nowMs = clock.now();
    if (nowMs >= this.#untilMs) {
      [this.#nonce, this.#untilMs] = [randomNumber(random), nowMs + silenceMs];
      this.#sentMs.clear();
    }
    if (nowMs < (this.#sentMs.get(member) ?? -Infinity) + settings.heartbeatMs) return null;
    this.#sentMs.set(member, nowMs);
    return this.#nonce;
  }

  isCurrent(nonce: number): boolean {
    return nonce === this.#nonce && this.#options.clock.now() < this.#untilMs;
  }
}
