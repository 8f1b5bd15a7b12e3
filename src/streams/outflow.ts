/** One side's writing half of a stream. It reads a source as far as the other side's window allows. */
import { PayloadTooLargeError } from "../base/errors.js";
import { encodePayload } from "../tree/protocol/payloads/payload.js";
import { type Credit, type Part, WINDOW_BYTES_MIN, WINDOW_CHUNKS } from "./packet.js";

/** Checks a chunk against a schema, and resolves with the schema's output. */
export type ChunkCheck = (chunk: unknown) => Promise<unknown>;

export interface OutflowPort {
  /** The size of the largest chunk that a packet can carry. */
  readonly chunkBytesMax: number;
  /** The window that this node can afford for each of its streams. */
  readonly windowBytes: number;
  hasNews(): void;
}

export class Outflow {
  /** Encoded, and not yet in a packet. */
  readonly unsent: Uint8Array[] = [];
  /** Set from the source's end until that is in a packet. */
  end: Part["end"];
  readonly #port: OutflowPort;
  #count = 0;
  #bytes = 0;
  #credit: Credit = [0, 0, WINDOW_BYTES_MIN];
  #resume: (() => void) | null = null;
  #isStopped = false;

  constructor(port: OutflowPort) {
    this.#port = port;
  }

  /**
   * Resolves when the source has ended or is closed. `reject` gets the error of a chunk that is invalid or cannot travel,
   * before the source is closed, because that may wait for a signal. @throws the source's error
   */
  async read(
    source: AsyncIterable<unknown>,
    check: ChunkCheck | null,
    reject: (error: unknown) => void,
  ): Promise<void> {
    for await (const given of source) {
      try {
        const chunk = check === null ? given : await check(given);
        if (this.#isStopped) return;
        this.#add(chunk);
      } catch (error) {
        return reject(error);
      }
      if (this.#isFull) await new Promise<void>((resolve) => (this.#resume = resolve));
      if (this.#isStopped) return;
    }
  }

  /** Credit for chunks that were not sent does not count, because it would let the source fill this node's memory. */
  grant([count, bytes, windowBytes]: Credit): void {
    const sentBytes = this.unsent.reduce((rest, { length }) => rest - length, this.#bytes);
    this.#credit = [Math.min(count, this.#count - this.unsent.length), Math.min(bytes, sentBytes), windowBytes];
    if (!this.#isFull) this.#wake();
  }

  /** Ends the stream behind the chunks that were read. */
  finish(failure?: Uint8Array): void {
    if (this.#isStopped) return;
    if (failure !== undefined) this.unsent.push(failure);
    this.end = failure === undefined ? "done" : "failed";
    this.#halt();
    this.#port.hasNews();
  }

  /** Sends nothing more. */
  stop(): void {
    this.unsent.length = 0;
    this.end = undefined;
    this.#halt();
  }

  #add(chunk: unknown): void {
    const encoded = encodePayload(chunk, "chunk");
    const { chunkBytesMax } = this.#port;
    if (encoded.length > chunkBytesMax) throw new PayloadTooLargeError(encoded.length, chunkBytesMax);
    this.#count++;
    this.#bytes += encoded.length;
    if (this.unsent.push(encoded) === 1) this.#port.hasNews();
  }

  get #isFull(): boolean {
    const [count, bytes, windowBytes] = this.#credit;
    const isAhead = this.#bytes - bytes >= Math.min(windowBytes, this.#port.windowBytes);
    return isAhead || this.#count - count >= WINDOW_CHUNKS;
  }

  #halt(): void {
    this.#isStopped = true;
    this.#wake();
  }

  #wake(): void {
    this.#resume?.();
    this.#resume = null;
  }
}
