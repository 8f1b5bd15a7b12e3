/**
 * Merges the output of all programs into one destination. It writes one batch of lines at a time, small enough for a
 * pipe to take it whole, so that other processes which share the pipe cannot write into the middle of a line.
 */
import { fstatSync } from "node:fs";
import type { StandardStream } from "../base/stream-handles.js";
import { writeWithoutBlocking } from "./standard-streams.js";

export const NEWLINE = 0x0a;

/** Linux's PIPE_BUF. */
const ATOMIC_BYTES = 4_096;

/** A running program waits long before this. It bounds what ended programs leave behind while the output is stalled. */
const QUEUED_BYTES_MAX = 64 * 2 ** 20;

const queues = new Map<string, OutputQueue>();

export class OutputQueue {
  #lastWrite = Promise.resolve();
  #queuedBytes = 0;
  /** The writer whose last line has no end yet. */
  #unfinished: object | null = null;

  /** After `2>&1`, both streams have the same queue. */
  static of(stream: StandardStream): OutputQueue {
    const destination = destinationOf(stream);
    const queue = queues.get(destination) ?? new OutputQueue();
    queues.set(destination, queue);
    return queue;
  }

  /** Resolves when the bytes have left the queue. */
  async write(writer: object, stream: StandardStream, bytes: Buffer): Promise<void> {
    if (this.#queuedBytes > QUEUED_BYTES_MAX) return;
    const interrupts = this.#unfinished !== null && this.#unfinished !== writer;
    const lines = interrupts ? Buffer.concat([Buffer.of(NEWLINE), bytes]) : bytes;
    this.#unfinished = bytes.at(-1) === NEWLINE ? null : writer;
    this.#queuedBytes += lines.length;
    // An output that fails, such as a full disk, loses these lines only.
    this.#lastWrite = this.#lastWrite.then(() => writeInBatches(stream, lines)).catch(() => {});
    await this.#lastWrite;
    this.#queuedBytes -= lines.length;
  }
}

function destinationOf(stream: StandardStream): string {
  try {
    const { dev, ino } = fstatSync(stream.fd);
    return `${dev}:${ino}`;
  } catch {
    // A thread's streams have no descriptors.
    return "";
  }
}

async function writeInBatches(stream: StandardStream, bytes: Buffer): Promise<void> {
  let rest = bytes;
  while (rest.length > 0) {
    const length = batchLength(rest);
    await writeWithoutBlocking(stream, rest.subarray(0, length));
    rest = rest.subarray(length);
  }
}

/** The lines that fit into an atomic write, or else one long line, or else a piece of an unfinished one. */
function batchLength(bytes: Buffer): number {
  return bytes.lastIndexOf(NEWLINE, ATOMIC_BYTES - 1) + 1 || bytes.indexOf(NEWLINE) + 1 || ATOMIC_BYTES;
}
