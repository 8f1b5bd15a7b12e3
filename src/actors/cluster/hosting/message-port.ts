/** Carries the messages between actors: from the outbox of a shard on this node to the owner of the receiving shard. */
import { shardOf } from "../../../../machines/actors/placement.js";
import { isManual } from "../../../base/time/manual-clock.js";
import { isTooLarge } from "../../shard/messages/messages.js";
import type { MessageBatch, MessagePort } from "../../shard/ports.js";
import type { Delivery } from "./host-operations.js";
import type { Router } from "../calls/router.js";
import { unknownKind, untilAnswered, withinWait } from "../calls/waits.js";

/** How long one delivery is tried before the shard hears that it failed, in milliseconds. */
const DELIVERY_MS = 20_000;

export function messagePort(routerOf: (kind: string) => Router): MessagePort {
  return {
    shardOf: async (kind, id, signal) => {
      const router = routerOf(kind);
      if (router.shards === 0) await untilHosted(router, signal);
      return shardOf(id, router.shards);
    },
    // A host on this node needs no transport. If another host owns the receiver after all, the message is a dead letter.
    bytesMax: (kind) => {
      const { local, runtime } = routerOf(kind);
      return local === null ? runtime.core.maxBodyBytes() : Infinity;
    },
    deliver: (kind, shard, batch, signal) => {
      const router = routerOf(kind);
      const delivery: Delivery = { shard, batch: fitting(batch, router.runtime.core.maxBodyBytes() / 2) };
      return withinWait(router, { signal, timeoutMs: DELIVERY_MS }, (until) => deliver(router, delivery, until));
    },
  };
}

/** Under a manual clock no other replica can be about to start, and the test may be over before the wait. */
async function untilHosted(router: Router, signal: AbortSignal): Promise<void> {
  if (isManual(router.clock)) {
    await router.lookUp();
    if (router.isUnknown) throw unknownKind(router, null);
  }
  await withinWait(router, { signal }, async () => {});
}

/** A later hop may carry less than this node's transport, so a batch that is too large is halved. */
async function deliver(router: Router, { shard, batch }: Delivery, signal: AbortSignal): Promise<number> {
  try {
    return await untilAnswered<number>(router, shard, "deliver", { shard, batch }, signal);
  } catch (error) {
    const { messages } = batch;
    const [first] = messages;
    if (!isTooLarge(error) || first === undefined) throw error;
    // Half of one message is an empty batch, whose answer tells whether the message has arrived on another way.
    const half = messages.slice(0, Math.floor(messages.length / 2));
    const through = await deliver(router, { shard, batch: { ...batch, messages: half } }, signal);
    if (half.length === 0 && through < first.sequence) throw error;
    return through;
  }
}

/** The first messages of a batch, at least one. The answer tells the shard where to go on. */
function fitting(batch: MessageBatch, bytesMax: number): MessageBatch {
  let bytes = 0;
  const end = batch.messages.findIndex(({ id, data }) => (bytes += data.length + 3 * id.length + 32) > bytesMax);
  return end === -1 ? batch : { ...batch, messages: batch.messages.slice(0, Math.max(1, end)) };
}
