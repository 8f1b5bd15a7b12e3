/** What a replica has opened, to be closed in reverse order. */
import { deadlineOf } from "../base/async/deadline.js";
import type { Clock } from "../base/time/clock.js";

interface Closable {
  close(): Promise<unknown>;
}

/** A server that has gone silent must not hold up a stop, in milliseconds. */
const CLOSE_MS = 5_000;

export class Closers {
  readonly #opened: Closable[] = [];
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;
  #isClosed = false;

  constructor(clock: Clock, onError: (error: unknown) => void) {
    this.#clock = clock;
    this.#onError = onError;
  }

  /** After `closeAll`, it closes the resource at once: a connection may succeed after the start has given up. */
  add<Resource extends Closable>(resource: Resource): Resource {
    if (this.#isClosed) void this.#close(resource);
    else this.#opened.push(resource);
    return resource;
  }

  /** Never rejects: one failure must not leave the rest open. After `timeoutMs` it closes the rest without waiting. */
  async closeAll(timeoutMs: number = CLOSE_MS): Promise<void> {
    this.#isClosed = true;
    using deadline = deadlineOf({ timeoutMs }, { clock: this.#clock, what: "the closing of the connections" });
    for (const resource of this.#opened.splice(0).toReversed()) {
      if (deadline.isOver) void this.#close(resource);
      else await deadline.race(this.#close(resource)).catch(this.#onError);
    }
  }

  async #close(resource: Closable): Promise<void> {
    await resource.close().catch(this.#onError);
  }
}
