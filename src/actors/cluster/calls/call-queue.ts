/**
 * The waiting calls of one caller to one actor, in their order. It is a linked list, because a call may end anywhere in
 * the queue, and because most queues hold one call, for which a set costs several times as much.
 */
import { LinkedList } from "../../../../machines/state/linked-list.js";
import { claimBytesOf } from "../../../statechart/sender-claims.js";
import type { ActorOperation } from "../messages.js";
import type { ActorShedder } from "./actor-shedder.js";
import { type AnsweredRequest, BatchLimit } from "./batch-limit.js";
import type { PendingCall } from "./pending-call.js";

/** Claims do not count, so that machines send as many events in a round trip as other callers do. */
const BATCH_BYTES_MAX = 32_768;
/** What surrounds the data and the key of a call in a request. */
const ITEM_BYTES = 32;

export class CallQueue extends LinkedList<PendingCall> {
  /** Set once a call has waited, behind another or for its shard. */
  shedder: ActorShedder | null = null;
  /** By operation, so that a quick read between slow events changes nothing for them. */
  #batchLimits: Map<ActorOperation, BatchLimit> | null = null;

  /** Notes how long a request took. Call it while further calls wait. */
  answered(operation: ActorOperation, request: AnsweredRequest): void {
    this.#batchLimits ??= new Map();
    const limit = this.#batchLimits.get(limitedAs(operation)) ?? new BatchLimit();
    this.#batchLimits.set(limitedAs(operation), limit);
    limit.answered(request);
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
    const limit = this.#batchLimits?.get(limitedAs(first.operation));
    const callsMax = Math.min(batchMax, limit?.eventsMax(first.timeoutMs) ?? Infinity);
    let bytes = bytesOf(first);
    let claimBytes = claimBytesOf(first.sender);
    for (
      let pending: PendingCall | null = first.next;
      pending !== null && batch.length < callsMax;
      pending = pending.next
    ) {
      bytes += bytesOf(pending);
      claimBytes += claimBytesOf(pending.sender);
      const hasRoom = bytes <= BATCH_BYTES_MAX && bytes + claimBytes <= messageBytes / 2;
      if (pending.operation !== first.operation || !hasRoom) break;
      batch.push(pending);
    }
    return batch;
  }
}

/** An event takes the same step with and without the option `create`. */
function limitedAs(operation: ActorOperation): ActorOperation {
  return operation === "createAndSend" ? "send" : operation;
}

function bytesOf({ data, key, meta }: PendingCall): number {
  const texts = Buffer.byteLength(key ?? "") + (meta === undefined ? 0 : Buffer.byteLength(JSON.stringify(meta)));
  return ITEM_BYTES + data.length + texts;
}
