/** Events as they happen, for `for await`: kept from the moment of the call on, up to a bound. */
import { heldBytes } from "./held-bytes.js";
import { LinkedSet } from "./linked-map.js";

/** Events that a slow consumer can fall behind before the oldest are dropped. */
const BUFFER_MAX = 1_024;
/** The same in bytes, for events whose size is given. */
const BUFFER_BYTES_MAX = 134_217_728;

type Resolve<T> = (result: IteratorResult<T, undefined>) => void;

interface Buffered<T> {
  readonly event: T;
  readonly bytes: number;
}

const LIMITS = { countMax: BUFFER_MAX, bytesMax: BUFFER_BYTES_MAX };
const DONE = { done: true, value: undefined } as const;

export class EventStream<T> implements AsyncIterableIterator<T> {
  readonly #buffer = new LinkedSet<Buffered<T>>();
  /** Readers that wait for an event; empty while there is a buffer. */
  readonly #readers: Resolve<T>[] = [];
  readonly #onEnd: () => void;
  readonly #limits: typeof LIMITS;
  #bytes = 0;
  #isEnded = false;

  constructor(onEnd: () => void, limits = LIMITS) {
    this.#limits = limits;
    this.#onEnd = onEnd;
  }

  push(event: T, bytes = 0): void {
    const reader = this.#readers.shift();
    if (reader !== undefined) return reader({ done: false, value: event });
    this.#bytes += bytes;
    this.#buffer.add({ event, bytes });
    if (this.#buffer.size > this.#limits.countMax) this.#take();
    while (this.#bytes > this.#limits.bytesMax && this.#buffer.size > 1) this.#take();
  }

  /** As `push`, for decoded data, which may take many times its encoded size. It is measured only if it has to wait. */
  pushDecoded(event: T): void {
    const { bytesMax } = this.#limits;
    this.push(event, this.#readers.length > 0 ? 0 : Math.min(heldBytes(event, { bytesMax }), bytesMax));
  }

  /** No more events come; what is kept can still be read. */
  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#onEnd();
    for (const reader of this.#readers.splice(0)) reader(DONE);
  }

  next(): Promise<IteratorResult<T, undefined>> {
    if (this.#buffer.size > 0) return Promise.resolve({ done: false, value: this.#take() });
    if (this.#isEnded) return Promise.resolve(DONE);
    return new Promise((resolve) => this.#readers.push(resolve));
  }

  return(): Promise<IteratorResult<T, undefined>> {
    this.#buffer.clear();
    this.#bytes = 0;
    this.end();
    return Promise.resolve(DONE);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #take(): T {
    const oldest = this.#buffer.first as Buffered<T>;
    this.#buffer.delete(oldest);
    this.#bytes -= oldest.bytes;
    return oldest.event;
  }
}
