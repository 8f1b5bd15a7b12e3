/** Carries the messages between actors: from the outbox of a shard on this node to the owner of the receiving shard. */
import { shardOf } from "../../../machines/actors/placement.js";
import type { MessageBatch, MessagePort } from "../shard/ports.js";
import type { Delivery } from "./host-operations.js";
import type { Router } from "./router.js";
import { untilAnswered, withinWait } from "./waits.js";

/** How long one delivery is tried before the shard hears that it failed, in milliseconds. */
const DELIVERY_MS = 20_000;

export function messagePort(routerOf: (kind: string) => Router): MessagePort {
  return {
    shardOf: async (kind, id, signal) => {
      const router = routerOf(kind);
      if (router.shards === 0) await withinWait(router, { signal }, async () => {});
      return shardOf(id, router.shards);
    },
    deliver: (kind, shard, batch, signal) => {
      const router = routerOf(kind);
      const delivery: Delivery = { shard, batch: fitting(batch, router.runtime.core.maxBodyBytes() / 2) };
      return withinWait(router, { signal, timeoutMs: DELIVERY_MS }, (until) =>
        untilAnswered<number>(router, shard, "deliver", delivery, until),
      );
    },
  };
}

/** The first messages of a batch, at least one. The answer tells the shard where to go on. */
function fitting(batch: MessageBatch, bytesMax: number): MessageBatch {
  let bytes = 0;
  const end = batch.messages.findIndex(({ id, data }) => (bytes += data.length + 3 * id.length + 32) > bytesMax);
  return end === -1 ? batch : { ...batch, messages: batch.messages.slice(0, Math.max(1, end)) };
}
