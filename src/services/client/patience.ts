/** How long a user waits: until his deadline, or his signal. */
import { abortSignal } from "../../option-checks.js";
import { onAbort } from "../../shared-listeners.js";
import type { Clock } from "../../time/clock.js";

export interface PatienceOptions {
  readonly clock: Clock;
  /** Null without limit. */
  readonly timeoutMs: number | null;
  readonly signal: AbortSignal | undefined;
  /** What to reject with at the deadline. */
  readonly timedOut: () => Error;
}

export class Patience {
  readonly #forget: (() => void)[] = [];
  #giveUp: (reason: unknown) => void = () => {};
  #isOver = false;
  #reason: unknown;

  /** @throws InvalidOptionError */
  constructor({ clock, timeoutMs, signal, timedOut }: PatienceOptions) {
    if (signal !== undefined) abortSignal("signal", signal);
    if (timeoutMs !== null) {
      const timer = clock.setTimeout(() => this.end(timedOut()), timeoutMs);
      this.#forget.push(() => clock.clearTimeout(timer));
    }
    if (signal?.aborted === true) this.end(signal.reason);
    else if (signal !== undefined) this.#forget.push(onAbort(signal, () => this.end(signal.reason)));
  }

  /** Settles as the promise does, or rejects when patience is over; one at a time. */
  for<Value>(promise: Promise<Value>): Promise<Value> {
    return new Promise((resolve, reject) => {
      this.#giveUp = reject;
      // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- the signal's reason is the user's
      if (this.#isOver) reject(this.#reason);
      promise.then(resolve, reject);
    });
  }

  /** Nobody waits any more. */
  close(): void {
    for (const forget of this.#forget) forget();
  }

  /** The wait rejects with this. */
  end(reason: unknown): void {
    this.#isOver = true;
    this.#reason = reason;
    this.close();
    this.#giveUp(reason);
  }
}
