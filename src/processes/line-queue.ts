/** Holds a program's lines for a loop. The output pauses while any wait, so it holds about one read of the pipe. */
import type { Readable } from "node:stream";

export class LineQueue {
  #lines: string[] = [];
  #paced: Readable | null = null;
  #wake: (() => void) | null = null;
  #hasEnded = false;
  #isClosed = false;

  call(line: string): void {
    if (this.#isClosed) return;
    this.#lines.push(line);
    this.#paced?.pause();
    this.#wake?.();
  }

  pace(output: Readable): void {
    this.#paced = output;
  }

  endPacing(): void {
    this.#paced?.resume();
    this.#paced = null;
  }

  async settled(): Promise<void> {}

  /** No line follows. */
  end(): void {
    this.#hasEnded = true;
    this.#wake?.();
  }

  /** Drops all lines, also those that the program prints until it has stopped. */
  close(): void {
    this.#isClosed = true;
    this.#lines = [];
    this.endPacing();
  }

  /** Resolves with the lines that wait, and with none after the end. */
  async take(): Promise<readonly string[]> {
    while (this.#lines.length === 0 && !this.#hasEnded) {
      this.#paced?.resume();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    return this.#lines.splice(0);
  }
}
