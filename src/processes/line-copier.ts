/** Copies a stream to this process's output in whole lines, and stops reading while that output is behind. */
import type { Readable } from "node:stream";
import type { StandardStream } from "../base/stream-handles.js";
import { NEWLINE, OutputQueue } from "./output-queue.js";

/** A line without an end is copied once it is this old or this long. */
const PARTIAL_MS = 500;
const PARTIAL_BYTES = 2 ** 20;

const QUEUED_BYTES = 2 ** 16;

/** More than a pipe and a stream's buffer hold. */
const REMAINDER_BYTES = 2 ** 20;

export class LineCopier {
  readonly #source: Readable;
  readonly #target: StandardStream;
  readonly #queue: OutputQueue;
  #partial: Buffer[] = [];
  #partialBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #lastWrite = Promise.resolve();
  #queuedBytes = 0;
  #queuedBytesMax = QUEUED_BYTES;

  constructor(source: Readable, target: StandardStream) {
    this.#source = source;
    this.#target = target;
    this.#queue = OutputQueue.of(target);
    source.on("data", (chunk: Buffer) => this.#receive(chunk));
    source.once("close", () => this.#flush());
  }

  /** Resolves when the lines that were read so far have left the queue. */
  get written(): Promise<void> {
    return this.#lastWrite;
  }

  /** Reads what an ended program has left in its pipe, even if the output is stalled. */
  readRemainder(): void {
    this.#queuedBytesMax = this.#queuedBytes + REMAINDER_BYTES;
    this.#regulate();
  }

  #receive(chunk: Buffer): void {
    const end = chunk.lastIndexOf(NEWLINE) + 1;
    if (end > 0) {
      this.#hold(chunk.subarray(0, end));
      this.#flush();
    }
    if (end < chunk.length) this.#hold(chunk.subarray(end));
    if (this.#partialBytes >= PARTIAL_BYTES) this.#flush();
    this.#regulate();
  }

  #hold(bytes: Buffer): void {
    this.#partial.push(bytes);
    this.#partialBytes += bytes.length;
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#partialBytes === 0) return;
    const bytes = Buffer.concat(this.#partial);
    this.#partial = [];
    this.#partialBytes = 0;
    this.#lastWrite = this.#write(bytes);
  }

  async #write(bytes: Buffer): Promise<void> {
    this.#queuedBytes += bytes.length;
    await this.#queue.write(this, this.#target, bytes);
    // A flood must leave the event loop time for other work.
    setImmediate(() => {
      this.#queuedBytes -= bytes.length;
      this.#regulate();
    });
  }

  /** A partial line does not age during a pause, because its end may be waiting in the pipe. */
  #regulate(): void {
    if (this.#queuedBytes >= this.#queuedBytesMax) {
      this.#source.pause();
      return;
    }
    this.#source.resume();
    if (this.#partialBytes > 0) this.#timer ??= setTimeout(() => this.#flushAfterNextRead(), PARTIAL_MS);
  }

  /** After a busy period, timers run before the pipe is read. */
  #flushAfterNextRead(): void {
    const timer = this.#timer;
    setImmediate(() => {
      if (this.#timer === timer) this.#flush();
    });
  }
}
