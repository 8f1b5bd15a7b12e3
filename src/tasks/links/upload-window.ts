/**
 * Bounds the inputs and results that a link has in flight to head office under one lease. What is sent cannot be taken
 * back, so on a slow line the lease's renewals would wait behind a backlog, and each new lease would send it again.
 *
 * UPW1. The window starts small, and grows to what the line has been seen to carry in a few seconds.
 * UPW2. The session measures the line by its acknowledgements. So a distant or slow root is not taken for a slow line.
 * UPW3. It never shrinks, so a stall costs no throughput. A line that becomes too slow for it ends the lease.
 * UPW4. Requests leave in order, and one that is larger than the window leaves alone.
 * UPW5. On a fast line, the answers to the first burst wait for the second. Otherwise a backlog would stay split into
 *       two groups, whose batches wait for each other, and each task would take three round trips instead of two.
 */
import { onAbort } from "../../base/shared-listeners.js";
import { LIMIT_MIN_BYTES } from "../../tree/session/link-limit.js";

/** Four seconds at 16 kbit/s. */
const INITIAL_BYTES = 8_192;
/** The NATS client reconnects if its pings wait for twice as long. */
const QUEUE_SECONDS = 5;
/** For a line that has carried a burst without delay. */
const BURST_MULTIPLE = 8;

interface Waiter {
  readonly bytes: number;
  readonly start: () => void;
}

export class UploadWindow {
  readonly #bytesPerSecond: () => number;
  readonly #waiters = new Set<Waiter>();
  #sizeBytes = INITIAL_BYTES;
  #usedBytes = 0;
  /** Resolves when the first request that had to wait has ended. */
  #secondBurst: Promise<unknown> | null = null;

  /** `bytesPerSecond` returns Infinity unless the line was found to be slow. */
  constructor(bytesPerSecond: () => number) {
    this.#bytesPerSecond = bytesPerSecond;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Calls `send` once its bytes fit. @throws what `send` throws, or the signal's reason before that call */
  async run<Answer>(bytes: number, send: () => Promise<Answer>, signal: AbortSignal): Promise<Answer> {
    const answering = this.#sendInTurn(bytes, send, signal);
    if (this.#waiters.size > 0) this.#secondBurst ??= Promise.allSettled([answering]);
    const isOfFirstBurst = this.#secondBurst === null;
    const answer = await answering;
    if (isOfFirstBurst && this.#bytesPerSecond() === Infinity) await this.#secondBurst; // UPW5
    return answer;
  }

  async #sendInTurn<Answer>(bytes: number, send: () => Promise<Answer>, signal: AbortSignal): Promise<Answer> {
    const burstBytes = await this.#acquire(bytes, signal);
    try {
      const answer = await send();
      this.#grow(burstBytes);
      return answer;
    } finally {
      this.#usedBytes -= bytes;
      this.#admit();
    }
  }

  /** Resolves with the bytes in flight, including these. */
  #acquire(bytes: number, signal: AbortSignal): Promise<number> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const start = (): void => {
        forget();
        resolve(this.#usedBytes);
      };
      const waiter: Waiter = { bytes, start };
      const forget = onAbort(signal, () => {
        this.#waiters.delete(waiter);
        reject(signal.reason as Error);
      });
      this.#waiters.add(waiter);
      this.#admit();
    });
  }

  #admit(): void {
    for (const waiter of this.#waiters) {
      if (this.#usedBytes > 0 && this.#usedBytes + waiter.bytes > this.#sizeBytes) return; // UPW4
      this.#waiters.delete(waiter);
      this.#usedBytes += waiter.bytes;
      waiter.start();
    }
  }

  #grow(burstBytes: number): void {
    // The session does not time a smaller burst.
    if (burstBytes < LIMIT_MIN_BYTES) return;
    const provenBytes = Math.min(BURST_MULTIPLE * burstBytes, QUEUE_SECONDS * this.#bytesPerSecond()); // UPW1, UPW2
    this.#sizeBytes = Math.max(this.#sizeBytes, provenBytes); // UPW3
  }
}
