/**
 * Bounds the bytes that one client has in flight to its host, requests and answers together.
 *
 * Lease renewals bypass the window, but share a connection with everything that passed it. The window therefore shrinks
 * when calls get slow and grows while they are fast, so that a renewal waits for a fraction of a second on any link.
 * Call `tryAcquire` or `acquire` before sending, and `release` once the call has ended.
 */
import { LinkedSet } from "../../base/linked-map.js";
import { onAbort } from "../../base/shared-listeners.js";
import type { Clock } from "../../base/time/clock.js";
import { inMicrotask } from "../../base/microtask.js";

export interface Permit {
  readonly bytes: number;
  readonly startMs: number;
  /** What the window had carried in total when the call started. */
  readonly carriedBefore: number;
  /** True if nothing else was in flight when the call started. */
  readonly isAlone: boolean;
}

interface Waiter {
  readonly bytes: number;
  readonly grant: (permit: Permit) => void;
}

const INITIAL_BYTES = 65_536;
const MIN_BYTES = 32_768;
const MAX_BYTES = 1_048_576;
/** A small call that waits long at the host must not hold up a large one, and all behind that. */
const NEARLY_EMPTY_BYTES = 1_024;

/** A call faster than this grows the window, and a call slower than twice this halves it. */
const TARGET_MS = 200;

export class FlowWindow {
  readonly #clock: Clock;
  readonly #waiters = new LinkedSet<Waiter>();
  #sizeBytes = INITIAL_BYTES;
  #usedBytes = 0;
  #carriedBytes = 0;
  #shrunkMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How many bytes may be in flight now. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Returns null if the call has to wait. A call larger than the window passes when that is nearly empty. */
  tryAcquire(bytes: number): Permit | null {
    return this.#waiters.size === 0 && this.#fits(bytes) ? this.#take(bytes) : null;
  }

  /** Waits for capacity, first come first served. @throws the signal's reason */
  acquire(bytes: number, signal: AbortSignal): Promise<Permit> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const grant = (permit: Permit): void => {
        unsubscribe();
        resolve(permit);
      };
      const waiter: Waiter = { bytes, grant };
      const unsubscribe = onAbort(signal, () => {
        this.#waiters.delete(waiter);
        reject(signal.reason as Error);
        // Later, so that other waiters on the same signal have left the queue.
        inMicrotask(() => this.#admit());
      });
      this.#waiters.add(waiter);
      this.#admit();
    });
  }

  /** `carriedBytes` is what the call really transferred, which may be far less than it reserved. */
  release({ bytes, startMs, carriedBefore }: Permit, carriedBytes: number): void {
    const nowMs = this.#clock.now();
    const callBytes = Math.max(bytes, carriedBytes);
    this.#usedBytes -= bytes;
    this.#carriedBytes += carriedBytes;
    if (nowMs - startMs > 2 * TARGET_MS && startMs >= this.#shrunkMs) {
      this.#sizeBytes = Math.max(MIN_BYTES, this.#sizeBytes / 2);
      this.#shrunkMs = nowMs;
    } else if (nowMs - startMs < TARGET_MS && (this.#waiters.size > 0 || callBytes > this.#sizeBytes)) {
      // Never beyond what the link has been seen to carry in twice the target time.
      const provenBytes = ((this.#carriedBytes - carriedBefore) * 2 * TARGET_MS) / Math.max(nowMs - startMs, 1);
      this.#sizeBytes = Math.max(this.#sizeBytes, Math.min(MAX_BYTES, this.#sizeBytes + callBytes, provenBytes));
    }
    this.#admit();
  }

  #admit(): void {
    for (let waiter = this.#waiters.first; waiter !== undefined; waiter = this.#waiters.first) {
      if (!this.#fits(waiter.bytes)) return;
      this.#waiters.delete(waiter);
      waiter.grant(this.#take(waiter.bytes));
    }
  }

  #fits(bytes: number): boolean {
    return this.#usedBytes <= NEARLY_EMPTY_BYTES || this.#usedBytes + bytes <= this.#sizeBytes;
  }

  #take(bytes: number): Permit {
    const isAlone = this.#usedBytes === 0;
    this.#usedBytes += bytes;
    return { bytes, startMs: this.#clock.now(), carriedBefore: this.#carriedBytes, isAlone };
  }
}
