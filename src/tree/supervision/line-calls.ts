/** Calls the `onLine` of `runProgram`, and keeps its pending promises from filling the heap. */
import type { Readable } from "node:stream";
import { getHeapStatistics } from "node:v8";

/** The output pauses when this many promises are pending, and they have taken half of the heap that was free. */
const PENDING_MAX = 10_000;
/** The promises may wait for later lines, as in a batch. So if none settles for this many milliseconds, some more are read. */
const STALL_MS = 1_000;
/** The heap is measured once in this many lines. */
const MEASURE_EVERY = 1_000;
/** The part of the heap's limit that is reserved for new objects, at most. */
const YOUNG_BYTES = 192 * 2 ** 20;

export class LineCalls {
  readonly #onLine: ((line: string) => unknown) | undefined;
  readonly #fail: (error: unknown) => void;
  readonly #pending = new Set<Promise<unknown>>();
  #paced: Readable | null = null;
  /** The least use of the heap that was measured. It is taken for the other data of the process. */
  #otherBytes = Infinity;
  /** Runs while the output is paused. */
  #stallTimer: NodeJS.Timeout | null = null;

  /** `fail` gets what `onLine` throws or rejects with. */
  constructor(onLine: ((line: string) => unknown) | undefined, fail: (error: unknown) => void) {
    this.#onLine = onLine;
    this.#fail = fail;
  }

  call(line: string): void {
    try {
      const result = this.#onLine?.(line);
      if (result instanceof Promise) this.#follow(result);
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

  #follow(result: Promise<unknown>): void {
    const call: Promise<unknown> = result.catch(this.#fail).finally(() => this.#forget(call));
    const { size } = this.#pending.add(call);
    if (size % MEASURE_EVERY !== 0) return;
    const isShort = this.#isHeapShort();
    if (isShort && size >= PENDING_MAX) this.#pause();
  }

  #isHeapShort(): boolean {
    const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = getHeapStatistics();
    const lastingBytes = Math.max(limitBytes - YOUNG_BYTES, limitBytes / 2);
    this.#otherBytes = Math.min(this.#otherBytes, usedBytes);
    return usedBytes > (this.#otherBytes + lastingBytes) / 2;
  }

  #forget(call: Promise<unknown>): void {
    this.#pending.delete(call);
    if (this.#pending.size < PENDING_MAX) this.#resume();
    else this.#stallTimer?.refresh();
  }

  #pause(): void {
    if (this.#paced === null) return;
    this.#paced.pause();
    this.#stallTimer ??= setTimeout(() => this.#resume(), STALL_MS);
  }

  #resume(): void {
    if (this.#stallTimer === null) return;
    clearTimeout(this.#stallTimer);
    this.#stallTimer = null;
    this.#paced?.resume();
  }
}
