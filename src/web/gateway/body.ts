import { Rejection } from "./rejection.js";

/** Collects a request's body up to a limit. Every method throws only `Rejection`. */
export class BodyBuffer {
  readonly #bytesMax: number;
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;

  /** A body whose `Content-Length` is too large is rejected before it is read. */
  constructor(bytesMax: number, { headers }: Request) {
    this.#bytesMax = bytesMax;
    this.#check(Number(headers.get("content-length")));
  }

  add(piece: Uint8Array): void {
    this.#check((this.#bytes += piece.length));
    this.#pieces.push(piece);
  }

  text(): string {
    try {
      return new TextDecoder("utf-8", { fatal: true }).decode(Buffer.concat(this.#pieces));
    } catch {
      throw new Rejection("BAD_REQUEST", { why: "the body is not UTF-8" });
    }
  }

  #check(bytes: number): void {
    if (bytes > this.#bytesMax) throw new Rejection("BODY_TOO_LARGE", { limit: this.#bytesMax });
  }
}
