/**
 * Bounds the assignments that are on their way to a site. Head office answers a worker's registration with a task for
 * each slot, so on a slow line the lease's renewals would wait behind a backlog, and each new lease would bring it again.
 *
 * DLW1. There is no bound until a lease is lost during or after a slow registration. So an ordinary outage costs nothing.
 * DLW2. Then the workers ask for their tasks, one worker at a time. An answer waits behind the inputs before it, so its
 *       delay shows whether the line carries more.
 * DLW3. A task that has arrived does not count, so copies that run for long still fill all slots.
 * DLW4. The bound ends when it has grown to the number of slots. Until then, each lease starts with one task.
 */
import { unlessAborted } from "../../base/async/abort.js";
import type { Clock } from "../../base/time/clock.js";

const SLOW_REGISTRATION_MS = 8_000;
/** An answer is prompt within two round trips and this long. */
const PROMPT_MS = 500;
/** A request that takes longer has waited behind others. */
const ROUND_TRIP_MAX_MS = 2_000;

export interface LinkWorker {
  /** Counts the assignments that have arrived. */
  arrived: number;
  /** Set by the window. Call it after counting an assignment. */
  onArrival?: () => void;
  register(mode: { readonly isPulling: boolean }): Promise<unknown>;
  ask(count: number): Promise<unknown>;
}

export class DownloadWindow {
  readonly #clock: Clock;
  readonly #slots: number;
  /** In tasks for each worker. */
  #size = Infinity;
  #roundTripMs = ROUND_TRIP_MAX_MS;
  #hadSlowRegistration = false;
  #latestAsk: Promise<unknown> = Promise.resolve();

  constructor(clock: Clock, slots: number) {
    this.#clock = clock;
    this.#slots = slots;
  }

  get isBounded(): boolean {
    return this.#size < this.#slots;
  }

  /** Call it under each new lease at head office, before a worker registers. */
  reopened(): void {
    if (this.#hadSlowRegistration || this.isBounded) this.#size = 1; // DLW1, DLW4
    this.#hadSlowRegistration = false;
    this.#roundTripMs = ROUND_TRIP_MAX_MS;
  }

  /** Resolves when the worker gets its tasks without asking. @throws what the worker throws, or the signal's reason */
  async register(worker: LinkWorker, signal: AbortSignal): Promise<void> {
    if (this.isBounded) await this.#pullWhileBounded(worker, signal);
    const startMs = this.#clock.now();
    try {
      await worker.register({ isPulling: false });
    } finally {
      if (this.#clock.now() - startMs > SLOW_REGISTRATION_MS) this.#hadSlowRegistration = true;
    }
  }

  async #pullWhileBounded(worker: LinkWorker, signal: AbortSignal): Promise<void> {
    await this.#time(worker.register({ isPulling: true }));
    let asked = 0;
    const askForMore = async (): Promise<void> => {
      const count = this.#size - (asked - worker.arrived); // DLW3
      if (count <= 0 || !this.isBounded) return;
      asked += count;
      const tookMs = await this.#time(worker.ask(count));
      if (worker.arrived >= asked) this.#resize(tookMs);
    };
    while (this.isBounded) {
      const asking = this.#latestAsk.then(askForMore); // DLW2
      this.#latestAsk = asking.catch(() => {});
      await asking;
      if (asked - worker.arrived >= this.#size) await unlessAborted(nextArrival(worker), signal);
    }
  }

  async #time(request: Promise<unknown>): Promise<number> {
    const startMs = this.#clock.now();
    await request;
    const tookMs = this.#clock.now() - startMs;
    this.#roundTripMs = Math.min(this.#roundTripMs, tookMs);
    return tookMs;
  }

  #resize(tookMs: number): void {
    const isPrompt = tookMs <= 2 * this.#roundTripMs + PROMPT_MS;
    this.#size = isPrompt ? 2 * this.#size : Math.ceil(this.#size / 2);
  }
}

function nextArrival(worker: LinkWorker): Promise<void> {
  return new Promise((resolve) => {
    worker.onArrival = resolve;
  });
}
