/** Passes on the lines of a program's output. */
import type { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { setImmediate as nextIteration } from "node:timers/promises";

/** In characters, without the line's end. */
export const LINE_LENGTH_MAX = 2 ** 26;
/** A longer line counts as a progress bar if it has a `\r` within this many characters before the limit. */
const UPDATE_LENGTH_MAX = 2 ** 20;
/** More than a pipe and a stream's buffer hold. */
const REMAINDER_BYTES = 2 ** 20;

export class LineReader {
  readonly #source: Readable;
  /** Undefined while the output is dropped. */
  #onLine: ((line: string) => void) | undefined;
  readonly #onTooLong: () => void;
  readonly #decoder = new StringDecoder();
  #partial = "";
  #receivedBytes = 0;

  /** Without `onLine`, and after `onTooLong`, the output is read and dropped. */
  constructor(source: Readable, onLine: ((line: string) => void) | undefined, onTooLong: () => void) {
    this.#source = source;
    this.#onLine = onLine;
    this.#onTooLong = onTooLong;
    source.on("data", (chunk: Buffer) => this.#receive(chunk));
  }

  /** Reads what an ended program has left. It does not wait for the end of the pipe, which a daemon may hold open. */
  async finish(): Promise<void> {
    const limitBytes = this.#receivedBytes + REMAINDER_BYTES;
    let earlierBytes: number;
    do {
      earlierBytes = this.#receivedBytes;
      // The first iteration may already have polled the pipe.
      await nextIteration();
      await nextIteration();
    } while (this.#receivedBytes > earlierBytes && this.#receivedBytes < limitBytes);
    this.#source.removeAllListeners("data");
    this.#source.destroy();
    this.#hold(this.#decoder.end());
    if (this.#partial !== "") this.#endLine();
  }

  #receive(chunk: Buffer): void {
    this.#receivedBytes += chunk.length;
    if (this.#onLine === undefined) return;
    const parts = this.#decoder.write(chunk).split("\n");
    const rest = parts.pop() as string;
    for (const part of parts) {
      this.#hold(part);
      this.#endLine();
    }
    this.#hold(rest);
  }

  #hold(text: string): void {
    if (this.#onLine === undefined || text === "") return;
    this.#partial += text;
    const length = this.#partial.length - (text.endsWith("\r") ? 1 : 0);
    if (length > LINE_LENGTH_MAX) this.#splitOrFail();
  }

  /** A progress bar may go on for days without a newline, and must not fail its program. */
  #splitOrFail(): void {
    const held = this.#partial;
    const end = held.lastIndexOf("\r", LINE_LENGTH_MAX);
    if (end >= LINE_LENGTH_MAX - UPDATE_LENGTH_MAX) {
      this.#partial = held.slice(end + 1);
      this.#onLine?.(held.slice(0, end));
      return;
    }
    this.#partial = "";
    this.#onLine = undefined;
    this.#onTooLong();
  }

  #endLine(): void {
    const line = this.#partial.endsWith("\r") ? this.#partial.slice(0, -1) : this.#partial;
    this.#partial = "";
    this.#onLine?.(line);
  }
}
