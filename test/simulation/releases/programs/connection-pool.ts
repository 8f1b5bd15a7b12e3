/** A dependency with a fixed number of connections, such as a database. Queries wait for a connection in order. */
import type { Clock } from "../../../../src/index.js";
import { sleep } from "../load.js";

export class ConnectionPool {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(clock: Clock, connections: number) {
    this.#clock = clock;
    this.#free = connections;
  }

  /** The signal ends the wait, and the query. */
  async query(ms: number, signal?: AbortSignal): Promise<void> {
    await this.#acquire(signal);
    try {
      await sleep(this.#clock, ms, signal);
    } finally {
      this.#release();
    }
  }

  async #acquire(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    if (this.#free > 0) {
      this.#free--;
      return;
    }
    await new Promise<void>((resolve, reject) => {
      this.#waiting.add(resolve);
      signal?.addEventListener("abort", () => {
        if (this.#waiting.delete(resolve)) reject(signal.reason as Error);
      });
    });
  }

  #release(): void {
    const [next] = this.#waiting;
    if (next === undefined) {
      this.#free++;
      return;
    }
    this.#waiting.delete(next);
    next();
  }
}
