/**
 * The waiting calls of one caller to one actor, in their order. It is a linked list, because a call may end anywhere in
 * the queue, and because most queues hold one call, for which a set costs several times as much.
 */
import type { PendingCall } from "./pending-call.js";

const BATCH_BYTES_MAX = 32_768;

export class CallQueue {
  #first: PendingCall | null;
  #last: PendingCall | null;

  constructor(first: PendingCall) {
    this.#first = this.#last = first;
  }

  get isEmpty(): boolean {
    return this.#first === null;
  }

  add(pending: PendingCall): void {
    pending.previous = this.#last;
    if (this.#last === null) this.#first = pending;
    else this.#last.next = pending;
    this.#last = pending;
  }

  /** Takes a call that is in this queue. */
  delete(pending: PendingCall): void {
    const { previous, next } = pending;
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    pending.previous = pending.next = null;
  }

  /** Returns a copy, so the calls may end while it is read. */
  calls(): readonly PendingCall[] {
    const calls: PendingCall[] = [];
    for (let pending = this.#first; pending !== null; pending = pending.next) calls.push(pending);
    return calls;
  }

  rejectAll(error: unknown): void {
    for (const pending of this.calls()) pending.reject(error);
  }

  /** Returns the first calls that have the same operation. They stay in the queue until they end. */
  nextBatch(batchMax: number): readonly PendingCall[] {
    const first = this.#first;
    if (first === null) return [];
    const batch = [first];
    let bytes = bytesOf(first);
    for (let pending = first.next; pending !== null && batch.length < batchMax; pending = pending.next) {
      bytes += bytesOf(pending);
      if (pending.operation !== first.operation || bytes > BATCH_BYTES_MAX) break;
      batch.push(pending);
    }
    return batch;
  }
}

function bytesOf({ data, key, meta }: PendingCall): number {
  return data.length + (key?.length ?? 0) + (meta === undefined ? 0 : JSON.stringify(meta).length);
}
