/** What a replica has opened, to be closed in reverse order. */

interface Closable {
  close(): Promise<unknown>;
}

export class Closers {
  readonly #opened: Closable[] = [];
  readonly #onError: (error: unknown) => void;

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  add<Resource extends Closable>(resource: Resource): Resource {
    this.#opened.push(resource);
    return resource;
  }

  /** Never rejects: one failure must not leave the rest open. */
  async closeAll(): Promise<void> {
    for (let last = this.#opened.pop(); last !== undefined; last = this.#opened.pop()) {
      await last.close().catch(this.#onError);
    }
  }
}
