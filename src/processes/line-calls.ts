/**
 * Calls the `onLine` of `runProgram`, and keeps its pending promises from filling the heap.
 *
 * The output pauses when many lines are pending, and they have taken half of the heap that was free. Their promises may
 * wait for later lines, as in a batch. So after a _stall_, in which none settles, some more lines are read.
 */
import type { Readable } from "node:stream";
import { getHeapStatistics } from "node:v8";
import { memoryOfProcess } from "../base/process-memory.js";

/** A pending line is blamed for at most this much of the heap's growth. The rest is the process's other data. */
const BYTES_PER_LINE = 8_000;
const BYTES_PER_CHARACTER = 8;
/** In those bytes. That is 10,000 short lines, or 10 million characters. */
const PENDING_BYTES_MIN = 80_000_000;
const MEASURE_EVERY_BYTES = PENDING_BYTES_MIN / 10;
const STALL_MS = 1_000;
/**
 * The stall once two thirds of the free heap are taken. The rest must last until a busy database is back, and V8 may end
 * a process on a busy machine when its heap is four fifths full.
 */
const LONG_STALL_MS = 30_000;

export class LineCalls {
  readonly #onLine: (line: string) => unknown;
  readonly #fail: (error: unknown) => void;
  readonly #pending = new Set<Promise<unknown>>();
  #pendingBytes = 0;
  #unmeasuredBytes = 0;
  #paced: Readable | null = null;
  #heapBytes: number | undefined;
  /** The least use of the heap that was measured. It is taken for the other data of the process. */
  #otherBytes = Infinity;
  /** Runs while the output is paused. */
  #stallTimer: NodeJS.Timeout | null = null;

  /** `fail` gets what `onLine` throws or rejects with. */
  constructor(onLine: (line: string) => unknown, fail: (error: unknown) => void) {
    this.#onLine = onLine;
    this.#fail = fail;
  }

  call(line: string): void {
    try {
      const result = this.#onLine(line);
      if (result instanceof Promise) this.#follow(result, BYTES_PER_LINE + BYTES_PER_CHARACTER * line.length);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Pauses the output while memory is short, so that the program waits. */
  pace(output: Readable): void {
    this.#paced = output;
  }

  endPacing(): void {
    this.#resume();
    this.#paced = null;
  }

  /** Resolves when the promises of all calls so far have settled. */
  settled(): Promise<unknown> {
    return Promise.all(this.#pending);
  }

  #follow(result: Promise<unknown>, bytes: number): void {
    const call: Promise<unknown> = result.catch(this.#fail).finally(() => this.#forget(call, bytes));
    this.#pending.add(call);
    this.#pendingBytes += bytes;
    this.#unmeasuredBytes += bytes;
    if (this.#unmeasuredBytes < MEASURE_EVERY_BYTES) return;
    this.#unmeasuredBytes = 0;
    const share = this.#takenShareOfHeap();
    if (share <= 1 / 2 || this.#pendingBytes < PENDING_BYTES_MIN) return;
    this.#pause(share > 2 / 3 ? LONG_STALL_MS : STALL_MS);
  }

  /** Returns how much of the heap that was free the pending lines may have taken. */
  #takenShareOfHeap(): number {
    const usedBytes = getHeapStatistics().used_heap_size;
    this.#heapBytes ??= memoryOfProcess().heapBytes;
    this.#otherBytes = Math.min(this.#otherBytes, usedBytes);
    const takenBytes = Math.min(usedBytes - this.#otherBytes, this.#pendingBytes);
    return takenBytes / Math.max(1, this.#heapBytes - this.#otherBytes);
  }

  #forget(call: Promise<unknown>, bytes: number): void {
    this.#pending.delete(call);
    this.#pendingBytes -= bytes;
    if (this.#pendingBytes < PENDING_BYTES_MIN) this.#resume();
    else this.#stallTimer?.refresh();
  }

  #pause(stallMs: number): void {
    if (this.#paced === null || this.#stallTimer !== null) return;
    this.#paced.pause();
    this.#stallTimer = setTimeout(() => this.#resume(), stallMs);
  }

  #resume(): void {
    if (this.#stallTimer === null) return;
    clearTimeout(this.#stallTimer);
    this.#stallTimer = null;
    this.#paced?.resume();
  }
}
