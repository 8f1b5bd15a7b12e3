/**
 * The batches of one-way events that a machine has begun to take, and that have yielded or wait for a schema.
 *
 * EBA1. A batch may outlast its call. It is still taken to its end, before the sender's next one and before the news of
 *       the sender's end.
 * EBA2. A schema may never answer. So a child's batch ends if its call is given up while an event is validated.
 */
import { onAbort } from "../../../../base/shared-listeners.js";

export class EventBatches {
  /** The last batch of each sender. */
  readonly #bySender = new Map<string, Promise<unknown>>();

  get isEmpty(): boolean {
    return this.#bySender.size === 0;
  }

  /** Resolves when the sender's batches have been taken. Undefined if it has none. */
  lastOf(sender: string): Promise<unknown> | undefined {
    return this.#bySender.get(sender);
  }

  add(sender: string, answer: Promise<unknown>): void {
    const forget = (): unknown => this.#bySender.get(sender) === taken && this.#bySender.delete(sender);
    const taken: Promise<unknown> = answer.then(forget, forget);
    this.#bySender.set(sender, taken);
  }
}

/** Keeps back the news of a child's end for as long as its batch goes on. */
export class HeldEnd {
  isValidating = false;
  /** EBA2 */
  isGivenUp = false;

  /** Calls `release` once. */
  holdUntil(answer: Promise<unknown>, signal: AbortSignal, release: () => void): void {
    const forget = onAbort(signal, () => {
      this.isGivenUp = this.isValidating;
      if (this.isGivenUp) release();
    });
    const end = (): void => {
      forget();
      if (!this.isGivenUp) release();
    };
    answer.then(end, end);
  }
}
