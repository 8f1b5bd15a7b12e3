/**
 * What `streamCall` returns. A generator function would queue a `return` behind a `next` that waits for a chunk, so a
 * `pipeline` whose other end has closed could not cancel a silent stream.
 */
import type { CalledStream } from "./called-stream.js";

type Next = IteratorResult<unknown, void>;

export class StreamLoop implements AsyncGenerator<unknown, void> {
  readonly #open: () => CalledStream;
  readonly #signal: AbortSignal | undefined;
  #stream: CalledStream | null = null;
  #isClosed = false;

  /** `open` is called for the first chunk, and may throw. */
  constructor(open: () => CalledStream, signal: AbortSignal | undefined) {
    this.#open = open;
    this.#signal = signal;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  next(): Promise<Next> {
    // The stream stops listening to the signal when its last chunk has arrived.
    const isUsual = this.#stream !== null && this.#signal?.aborted !== true;
    return isUsual ? (this.#stream as CalledStream).inflow.next() : this.#nextRarely();
  }

  async return(): Promise<Next> {
    this.#isClosed = true;
    this.#stream?.abort({});
    return { done: true, value: undefined };
  }

  async throw(error: unknown): Promise<Next> {
    await this.return();
    throw error;
  }

  async #nextRarely(): Promise<Next> {
    if (this.#isClosed) return { done: true, value: undefined };
    this.#stream ??= this.#open();
    this.#signal?.throwIfAborted();
    return await this.#stream.inflow.next();
  }
}
