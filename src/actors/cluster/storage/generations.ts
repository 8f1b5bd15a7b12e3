/**
 * Keeps messages between shards within one generation of a database (AST5).
 *
 * After a failover, a sender may still hold a message whose commit is lost, and a receiver may have confirmed one that
 * it no longer has. Either would apply half of a transfer.
 *
 * AG1. A receiver takes a batch only if the batch names the generation of its claim.
 * AG2. A sender names another generation than its own only if its claim has held after it learned of that generation.
 *      The receiver then has another database, or an outdated claim with which it can commit nothing.
 */
import type { MessageBatch, MessagePort } from "../../shard/ports.js";
import type { ShardStore } from "../../state/state.js";

/** A batch names no generation if its sender's storage has none. */
interface StampedBatch extends MessageBatch {
  readonly generation?: string;
}

/** A receiver's answer to a batch that names another generation than this one. */
export interface OtherGeneration {
  readonly generation: string;
}

/** Returns null if a shard whose claim has this generation may take the batch (AG1). */
export function otherGeneration(batch: StampedBatch, generation: string | undefined): OtherGeneration | null {
  if (generation === undefined || batch.generation === undefined) return null;
  return batch.generation === generation ? null : { generation };
}

/** The port for the messages of one claim. */
export function withinGeneration(port: MessagePort, claim: ShardStore): MessagePort {
  const own = claim.generation;
  if (own === undefined) return port;
  /** The generation to name for a kind, where it is not the claim's own. */
  const named = new Map<string, string>();
  const deliver: MessagePort["deliver"] = async (kind, shard, batch, signal) => {
    const send = (generation: string): Promise<number | OtherGeneration> => {
      const stamped: StampedBatch = { ...batch, generation };
      return port.deliver(kind, shard, stamped, signal);
    };
    const answer = await send(named.get(kind) ?? own);
    if (typeof answer === "number") return answer;
    await claim.load([]); // AG2
    named.set(kind, answer.generation);
    const repeated = await send(answer.generation);
    if (typeof repeated === "number") return repeated;
    throw new Error("the receiver's database has restarted or failed over");
  };
  return { ...port, deliver };
}
