/**
 * Chooses the size of a link's packets. Large ones are cheap for each byte, but on a slow line the few that are in flight
 * would hold up other calls for many seconds. So the size follows the time in which a full packet is confirmed.
 */
import type { Clock } from "../base/time/clock.js";

const BYTES_MIN = 4 * 1_024;
const BYTES_FIRST = 16 * 1_024;
const BYTES_MAX = 192 * 1_024;
const QUICK_MS = 250;
const SLOW_MS = 1_000;

export class PacketSize {
  /** The size of the largest packet that both sides can carry. */
  readonly bytesMax: number;
  readonly #clock: Clock;
  #bytes = BYTES_FIRST;
  /** The full packet that is being timed. */
  #timed: { readonly number: number; readonly atMs: number } | null = null;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return Math.min(this.#bytes, this.bytesMax);
  }

  /** The packet with this number could not take all the news. */
  filled(number: number): void {
    this.#timed ??= { number, atMs: this.#clock.now() };
  }

  /** The other side has applied this many packets. */
  confirmed(count: number): void {
    if (this.#timed === null || count <= this.#timed.number) return;
    const tookMs = this.#clock.now() - this.#timed.atMs;
    this.#timed = null;
    if (tookMs < QUICK_MS) this.#bytes = Math.min(BYTES_MAX, 2 * this.#bytes);
    else if (tookMs > SLOW_MS) this.#bytes = Math.max(BYTES_MIN, this.#bytes / 2);
  }
}
