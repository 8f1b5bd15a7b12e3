import { Rejection } from "./rejection.js";

/** Collects a request's body up to a limit. Every method throws only `Rejection`. */
export class BodyBuffer {
  readonly #bytesMax: number;
  /** The pieces are copied into it. A piece of one byte would take hundreds, and may keep a larger buffer alive. */
  #buffer = new Uint8Array(0);
  #bytes = 0;

  /** A body whose `Content-Length` is too large is rejected before it is read. */
  constructor(bytesMax: number, { headers }: Request) {
    this.#bytesMax = bytesMax;
    this.#check(Number(headers.get("content-length")));
  }

  add(piece: Uint8Array): void {
    const bytes = this.#bytes + piece.length;
    this.#check(bytes);
    if (bytes > this.#buffer.length) this.#grow(bytes);
    this.#buffer.set(piece, this.#bytes);
    this.#bytes = bytes;
  }

  text(): string {
    try {
      return new TextDecoder("utf-8", { fatal: true }).decode(this.#buffer.subarray(0, this.#bytes));
    } catch {
      throw new Rejection("BAD_REQUEST", { why: "the body is not UTF-8" });
    }
  }

  #grow(bytes: number): void {
    const larger = new Uint8Array(Math.min(Math.max(bytes, 2 * this.#buffer.length), this.#bytesMax));
    larger.set(this.#buffer);
    this.#buffer = larger;
  }

  #check(bytes: number): void {
    if (bytes > this.#bytesMax) throw new Rejection("BODY_TOO_LARGE", { limit: this.#bytesMax });
  }
}
