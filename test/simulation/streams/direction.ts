/** Plays the source and the loop of one direction of a stream, and compares what they see. */
import type { Clock } from "../../../src/index.js";
import { sleep } from "../releases/load.js";
import type { DirectionPlan } from "./plan.js";
import type { Breaks } from "./rules.js";

export interface Chunk {
  /** Names the stream and the direction. */
  readonly of: string;
  readonly index: number;
  readonly bytes: Uint8Array;
}

/** The documented window. The chunk that fills it may exceed its bytes. */
const WINDOW_CHUNKS = 64;
const WINDOW_BYTES = 512 * 1_024;

export class Direction {
  writtenCount = 0;
  readCount = 0;
  isWriting = false;
  isReading = false;
  /** What the source throws, if its plan says so. */
  readonly failure: Error;
  readonly #name: string;
  readonly #plan: DirectionPlan;
  readonly #breaks: Breaks;

  constructor(name: string, plan: DirectionPlan, breaks: Breaks) {
    this.failure = new Error(`the source of ${name} fails on purpose`);
    this.#name = name;
    this.#plan = plan;
    this.#breaks = breaks;
  }

  async *write(clock: Clock): AsyncGenerator<Chunk, void> {
    const { chunks, chunkBytes, writeMs, fails } = this.#plan;
    this.isWriting = true;
    try {
      for (let index = 0; index < chunks; index++) {
        if (writeMs > 0) await sleep(clock, writeMs);
        const ahead = this.writtenCount++ - this.readCount;
        if (ahead >= WINDOW_CHUNKS || ahead * chunkBytes >= WINDOW_BYTES)
          this.#breaks("stream-keeps-window", `the source of ${this.#name} is ${ahead + 1} chunks ahead`);
        yield { of: this.#name, index, bytes: new Uint8Array(chunkBytes).fill(index) };
      }
      if (fails) throw this.failure;
    } finally {
      this.isWriting = false;
    }
  }

  /** With `breaksOff`, the loop is left after half of the chunks. @throws the loop's error */
  async read(chunks: AsyncIterable<Chunk>, clock: Clock, { breaksOff = false } = {}): Promise<void> {
    const { chunks: count, readMs, stallMs, fails } = this.#plan;
    this.isReading = true;
    try {
      for await (const chunk of chunks) {
        this.#take(chunk);
        const pauseMs = readMs + (this.readCount === 1 ? stallMs : 0);
        if (pauseMs > 0) await sleep(clock, pauseMs);
        if (breaksOff && this.readCount >= count / 2) return;
      }
    } finally {
      this.isReading = false;
    }
    if (this.readCount === count && !fails) return;
    const source = `${count} chunks${fails ? " and a failure" : ""}`;
    this.#breaks(
      "stream-is-whole",
      `the loop of ${this.#name} ended without an error, at ${this.readCount} of ${source}`,
    );
  }

  #take({ of, index, bytes }: Chunk): void {
    const due = this.readCount++;
    const isIntact = bytes.length === this.#plan.chunkBytes && bytes[0] === due % 256 && bytes.at(-1) === due % 256;
    if (of !== this.#name || index !== due || !isIntact)
      this.#breaks("stream-in-order", `${this.#name} got chunk ${index} of ${of} as its chunk ${due}`);
  }
}
