/** A link of limited bandwidth. Each direction carries one message at a time, and the others queue as in a socket. */
import type { Clock } from "../../base/time/clock.js";

/** The bytes that have entered a throttled link, including subjects and the messages that are still queued. */
export interface LinkTraffic {
  /** From the processes behind the link. */
  readonly sentBytes: number;
  /** To the processes behind the link. */
  readonly receivedBytes: number;
}

export class ThrottledLink {
  readonly traffic = { sentBytes: 0, receivedBytes: 0 };
  readonly #freeAtMs = { sentBytes: 0, receivedBytes: 0 };
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Calls `arrive` when the message's last byte has crossed the link. */
  carry(direction: keyof LinkTraffic, bytes: number, arrive: () => void): void {
    const nowMs = this.#clock.now();
    const startMs = Math.max(nowMs, this.#freeAtMs[direction]);
    this.traffic[direction] += bytes;
    this.#freeAtMs[direction] = startMs + (1_000 * bytes) / this.#bytesPerSecond;
    this.#clock.setTimeout(arrive, this.#freeAtMs[direction] - nowMs);
  }
}
