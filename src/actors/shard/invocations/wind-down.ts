/** The end of one shard's invocations: first no promise starts and the running ones may finish, then nothing starts. */
import type { Clock } from "../../../base/time/clock.js";

export class WindDown {
  /** True once no invocation may start. */
  isOver = false;
  readonly #clock: Clock;
  #promises = 0;
  #finished: Promise<void> | null = null;
  #resolve: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True once no promise may start. */
  get hasBegun(): boolean {
    return this.isOver || this.#finished !== null;
  }

  promiseStarted(): void {
    this.#promises++;
  }

  /** Its result is committed, or it was stopped. */
  promiseEnded(): void {
    if (--this.#promises === 0) this.#resolve?.();
  }

  /** Resolves when no promise runs, or `timeoutMs` after the first call. */
  finish(timeoutMs: number): Promise<void> {
    return (this.#finished ??= new Promise((resolve) => {
      if (this.#promises === 0) return resolve();
      const timer = this.#clock.setTimeout(resolve, timeoutMs);
      this.#resolve = () => {
        this.#clock.clearTimeout(timer);
        resolve();
      };
    }));
  }
}
