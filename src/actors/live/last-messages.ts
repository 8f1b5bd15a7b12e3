/** The messages of `sendToActor` that a node has in flight. They delay its end briefly, so that the last ones arrive. */
import { atMost } from "../../base/async/sleep.js";
import { addService } from "../../tree/node/core/services.js";
import type { Endpoint } from "../../node-api/node.js";

/** How long they may delay a phase of the stop, in milliseconds. Each message delays only one phase. */
const LAST_MESSAGES_MS = 2_000;
/** How long they may delay the end of a node that has failed, in milliseconds. */
const AFTER_FAILURE_MS = 1_000;

export class LastMessages {
  readonly #node: Endpoint;
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #awaited = new WeakSet<Promise<unknown>>();
  #holdsStop = false;

  constructor(node: Endpoint) {
    this.#node = node;
  }

  get size(): number {
    return this.#inFlight.size;
  }

  /** `message` must not reject. */
  add(message: Promise<unknown>): void {
    this.#inFlight.add(message);
    void message.then(() => this.#inFlight.delete(message));
    if (this.#holdsStop) return;
    this.#holdsStop = true;
    const wait = (): Promise<void> => atMost(this.#node.clock, LAST_MESSAGES_MS, this.#awaitNew());
    const lastMessages = (): Promise<void> => atMost(this.#node.clock, AFTER_FAILURE_MS, this.delivered());
    // The node's own actors take messages until the first phase has ended, and its children stop before the second.
    addService(this.#node, { prepareStop: wait, lastAnswers: wait, lastMessages });
  }

  /** Resolves when the messages that are in flight now have been applied or given up. */
  async delivered(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  /** As `delivered`, for the messages that no earlier phase has waited for. */
  async #awaitNew(): Promise<void> {
    const messages = [...this.#inFlight].filter((message) => !this.#awaited.has(message));
    for (const message of messages) this.#awaited.add(message);
    await Promise.all(messages);
  }
}
