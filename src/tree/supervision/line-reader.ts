/** Passes on the lines of a program's output. */
import type { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { setImmediate as nextIteration } from "node:timers/promises";

/** In characters. The rest of a longer line is dropped. */
const LINE_LENGTH_MAX = 2 ** 20;
/** More than a pipe and a stream's buffer hold. */
const REMAINDER_BYTES = 2 ** 20;

export class LineReader {
  readonly #source: Readable;
  readonly #onLine: (line: string) => void;
  readonly #decoder = new StringDecoder();
  #partial = "";
  #receivedBytes = 0;

  constructor(source: Readable, onLine: (line: string) => void) {
    this.#source = source;
    this.#onLine = onLine;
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
    const parts = this.#decoder.write(chunk).split("\n");
    const rest = parts.pop() as string;
    for (const part of parts) {
      this.#hold(part);
      this.#endLine();
    }
    this.#hold(rest);
  }

  #hold(text: string): void {
    this.#partial += text.slice(0, LINE_LENGTH_MAX - this.#partial.length);
  }

  #endLine(): void {
    const line = this.#partial.endsWith("\r") ? this.#partial.slice(0, -1) : this.#partial;
    this.#partial = "";
    this.#onLine(line);
  }
}
