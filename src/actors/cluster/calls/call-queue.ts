/**
 * The waiting calls of one caller to one actor, in their order. It is a linked list, because a call may end anywhere in
 * the queue, and because most queues hold one call, for which a set costs several times as much.
 */
import { LinkedList } from "../../../../machines/state/linked-list.js";
import type { ActorShedder } from "./actor-shedder.js";
import { BatchLimit } from "./batch-limit.js";
import type { PendingCall } from "./pending-call.js";

const BATCH_BYTES_MAX = 32_768;
/** What surrounds the data and the key of a call in a request. */
const ITEM_BYTES = 32;

export class CallQueue extends LinkedList<PendingCall> {
  /** Set once a call has waited, behind another or for its shard. */
  shedder: ActorShedder | null = null;
  #batchLimit: BatchLimit | null = null;

  /** Notes how long a request took, whose first call is given. Call it while further calls wait. */
  answered(first: PendingCall, calls: number, durationMs: number): void {
    this.#batchLimit ??= new BatchLimit();
    this.#batchLimit.answered(calls, durationMs, first.timeoutMs);
  }

  rejectAll(error: unknown): void {
    for (const pending of this.toArray()) pending.reject(error);
  }

  /** Returns the first calls that have the same operation. They stay in the queue until they end. */
  nextBatch(batchMax: number, messageBytes: number): readonly PendingCall[] {
    const { first } = this;
    if (first === null) return [];
    const batch = [first];
    if (first.next === null) return batch;
    const bytesMax = Math.min(BATCH_BYTES_MAX, messageBytes / 2);
    const callsMax = Math.min(batchMax, this.#batchLimit?.eventsMax(first.timeoutMs) ?? Infinity);
    let bytes = bytesOf(first);
    for (
      let pending: PendingCall | null = first.next;
      pending !== null && batch.length < callsMax;
      pending = pending.next
    ) {
      bytes += bytesOf(pending);
      if (pending.operation !== first.operation || bytes > bytesMax) break;
      batch.push(pending);
    }
    return batch;
  }
}

function bytesOf({ data, key, meta }: PendingCall): number {
  const texts = Buffer.byteLength(key ?? "") + (meta === undefined ? 0 : Buffer.byteLength(JSON.stringify(meta)));
  return ITEM_BYTES + data.length + texts;
}
