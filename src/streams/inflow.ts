/** One side's reading half of a stream. It keeps the chunks encoded until the loop takes them, and then grants new credit. */
import { decodePayload } from "../tree/protocol/payloads/payload.js";
import type { ChunkCheck } from "./outflow.js";
import { type Credit, WINDOW_BYTES_MAX, WINDOW_CHUNKS } from "./packet.js";

export interface InflowPort {
  /** The window that this node can afford for each of its streams. */
  readonly windowBytes: number;
  hasNews(): void;
}

type Next = IteratorResult<unknown, void>;

const DONE: Next = Object.freeze({ done: true, value: undefined });

/** It has no `return`, so a second loop goes on where the first one has left off. */
export class Inflow implements AsyncIterableIterator<unknown, void> {
  check: ChunkCheck | null = null;
  readonly #port: InflowPort;
  readonly #chunks: Uint8Array[] = [];
  readonly #readers: ((next: Promise<Next>) => void)[] = [];
  #waitingBytes = 0;
  #takenCount = 0;
  #takenBytes = 0;
  /** The count that the other side knows; null before the first credit. */
  #toldCount: number | null = null;
  #end: { readonly error?: unknown } | null = null;

  constructor(port: InflowPort) {
    this.#port = port;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  get hasEnded(): boolean {
    return this.#end !== null;
  }

  /** So many chunks would be taken as they arrive. */
  get readerCount(): number {
    return this.#readers.length;
  }

  next(): Promise<Next> {
    if (this.#chunks.length > 0 || this.#end !== null) return this.#take();
    return new Promise((resolve) => this.#readers.push(resolve));
  }

  /** Returns false if the chunk is beyond every window. */
  add(chunk: Uint8Array): boolean {
    if (this.#end !== null) return true;
    if (this.#chunks.length >= WINDOW_CHUNKS || this.#waitingBytes >= WINDOW_BYTES_MAX) return false;
    this.#chunks.push(chunk);
    this.#waitingBytes += chunk.length;
    this.#readers.shift()?.(this.#take());
    return true;
  }

  /** Ends the loop after the chunks that have arrived, with the error if there is one. The first end counts. */
  finish(end: { readonly error?: unknown }): void {
    this.#end ??= end;
    for (const resolve of this.#readers.splice(0)) resolve(this.#take());
  }

  /** Ends the loop at once. */
  abort(end: { readonly error?: unknown }): void {
    this.#chunks.length = 0;
    this.#end = end;
    this.finish(end);
  }

  /** Returns undefined if the other side knows it already, or needs none. */
  takeCredit(): Credit | undefined {
    if (this.#toldCount === this.#takenCount || this.#end !== null) return undefined;
    this.#toldCount = this.#takenCount;
    return [this.#takenCount, this.#takenBytes, this.#port.windowBytes];
  }

  async #take(): Promise<Next> {
    const chunk = this.#chunks.shift();
    if (chunk === undefined) {
      if (this.#end !== null && "error" in this.#end) throw this.#end.error;
      return DONE;
    }
    this.#waitingBytes -= chunk.length;
    this.#takenBytes += chunk.length;
    this.#takenCount++;
    // Credit for each chunk of a slow loop would cost an exchange each.
    const isHalfTaken = this.#takenCount - (this.#toldCount ?? 0) >= this.#chunks.length;
    if (isHalfTaken && this.#end === null) this.#port.hasNews();
    const value = decodePayload(chunk, "chunk");
    return { done: false, value: this.check === null ? value : await this.check(value) };
  }
}
