/**
 * Runs one pass over the stored actors of each shard that a host has claimed. No index leads to the actors that such a
 * pass looks for, so the shards that are claimed at about the same time share it. A pass that fails is repeated.
 */
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { sleep } from "../../../base/async/sleep.js";
import type { Clock } from "../../../base/time/clock.js";
import type { Shard } from "../../shard/shard.js";

export interface Sweep {
  /** While this is false, no pass begins. Call `review` when it may have changed. */
  isDue(): boolean;
  /** `shards` is by number, and loses each shard that ends. Rejects if the storage or a shard is unavailable. */
  pass(shards: ReadonlyMap<number, Shard>, signal: AbortSignal): Promise<void>;
}

/** How long a pass waits for further shards. */
const GATHER_MS = 1_000;
const RETRY_DELAY_MAX_MS = 300_000;

export class ShardSweeps {
  readonly #sweep: Sweep;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #waiting = new Map<number, Shard>();
  readonly #current = new Map<number, Shard>();
  #isBusy = false;

  /** The signal aborts when the host stops. */
  constructor(sweep: Sweep, clock: Clock, signal: AbortSignal) {
    this.#sweep = sweep;
    this.#clock = clock;
    this.#signal = signal;
  }

  add(number: number, shard: Shard): void {
    this.#waiting.set(number, shard);
    void shard.ended.then(() => this.#forget(number, shard));
    this.review();
  }

  review(): void {
    if (!this.#isBusy && this.#hasWork) void this.#work();
  }

  get #hasWork(): boolean {
    return this.#waiting.size > 0 && !this.#signal.aborted && this.#sweep.isDue();
  }

  #forget(number: number, shard: Shard): void {
    for (const shards of [this.#waiting, this.#current]) if (shards.get(number) === shard) shards.delete(number);
  }

  async #work(): Promise<void> {
    this.#isBusy = true;
    for (let failures = 0; this.#hasWork;) {
      await sleep(this.#clock, exponentialDelayMs(GATHER_MS, RETRY_DELAY_MAX_MS, failures), this.#signal);
      if (this.#hasWork) failures = (await this.#pass()) ? 0 : failures + 1;
    }
    this.#isBusy = false;
  }

  async #pass(): Promise<boolean> {
    for (const [number, shard] of this.#waiting) this.#current.set(number, shard);
    this.#waiting.clear();
    try {
      await this.#sweep.pass(this.#current, this.#signal);
      return true;
    } catch {
      // The shards report a storage that fails.
      for (const [number, shard] of this.#current) this.#waiting.set(number, shard);
      return false;
    } finally {
      this.#current.clear();
    }
  }
}

/** Reads pages by id, and yields their rows in groups of `size`. It ends when the signal aborts. */
export async function* inGroups<Row extends { readonly id: string }>(
  read: (page: { readonly after?: string; readonly limit: number }) => Promise<readonly Row[]>,
  size: number,
  signal: AbortSignal,
): AsyncGenerator<readonly Row[]> {
  const limit = 500;
  let after: string | undefined;
  do {
    if (signal.aborted) return;
    const page = await read(after === undefined ? { limit } : { after, limit });
    for (let start = 0; start < page.length && !signal.aborted; start += size) yield page.slice(start, start + size);
    after = page[limit - 1]?.id;
  } while (after !== undefined);
}
