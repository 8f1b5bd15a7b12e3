import type { EventStream } from "../../../base/event-stream.js";
import { asLongWait, type WaitSubject } from "../../../base/user-context.js";
import type { Router } from "../calls/router.js";

/** Iterates over a stream, and throws a failure once, after the values that came before it. */
export abstract class FailableIterator<Value> implements AsyncIterableIterator<Value> {
  protected abstract readonly stream: EventStream<Value>;
  readonly #subject: WaitSubject;
  #failure: { readonly error: unknown } | null = null;

  constructor({ kind, clock }: Router, id: string) {
    this.#subject = { clock, what: `actor ${kind}`, id };
  }

  async next(): Promise<IteratorResult<Value, undefined>> {
    const result = await asLongWait(this.stream.next(), this.#subject);
    const failure = result.done === true ? this.#failure : null;
    if (failure === null) return result;
    this.#failure = null;
    throw failure.error;
  }

  return(): Promise<IteratorResult<Value, undefined>> {
    return this.stream.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  protected fail(error: unknown): void {
    this.#failure ??= { error };
    this.stream.end();
  }
}
