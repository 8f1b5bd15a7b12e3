/** Makes calls at a fixed rate, whether or not earlier calls have been answered, and records the pauses. */
export interface Pauses {
  readonly calls: number;
  readonly errors: readonly string[];
  /** The longest time that one call took. */
  readonly longestWaitMs: number;
  /** The longest time in which calls waited and none was answered. */
  readonly longestGapMs: number;
}

export class SteadyCalls {
  readonly #timer: NodeJS.Timeout;
  readonly #inFlight = new Set<Promise<void>>();
  readonly #errors: string[] = [];
  #calls = 0;
  #longestWaitMs = 0;
  #longestGapMs = 0;
  #gapSinceMs = 0;

  constructor(perSecond: number, call: (n: number) => Promise<unknown>) {
    this.#make(call);
    this.#timer = setInterval(() => this.#make(call), 1_000 / perSecond);
  }

  /** Resolves when every call has ended. */
  async stop(): Promise<Pauses> {
    clearInterval(this.#timer);
    await Promise.all(this.#inFlight);
    return {
      calls: this.#calls,
      errors: this.#errors,
      longestWaitMs: this.#longestWaitMs,
      longestGapMs: this.#longestGapMs,
    };
  }

  #make(call: (n: number) => Promise<unknown>): void {
    const startedMs = performance.now();
    if (this.#inFlight.size === 0) this.#gapSinceMs = startedMs;
    const ended: Promise<void> = call(this.#calls++)
      .catch((error: unknown) => this.#errors.push(String(error)))
      .then(() => {
        const nowMs = performance.now();
        this.#longestWaitMs = Math.max(this.#longestWaitMs, nowMs - startedMs);
        this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#gapSinceMs);
        this.#gapSinceMs = nowMs;
        this.#inFlight.delete(ended);
      });
    this.#inFlight.add(ended);
  }
}
