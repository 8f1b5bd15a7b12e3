/** Carries a task's chunks from its worker to the host of its actor. */
import { shardOf } from "../../../../machines/actors/placement.js";
import { codeOf } from "../../../base/mishaps.js";
import type { ChunkBatch } from "../../../tasks/worker/chunk-sender.js";
import type { Router } from "../calls/router.js";
import { untilAnswered, untilDiscovered } from "../calls/waits.js";

/** Resolves with whether the actor wants more. @throws the signal's reason, a final error */
export async function sendChunks(router: Router, batch: ChunkBatch, signal: AbortSignal): Promise<boolean> {
  await untilDiscovered(router, signal);
  try {
    return await untilAnswered<boolean>(router, shardOf(batch.actorId, router.shards), "emit", batch, signal);
  } catch (error) {
    // A host of 0.5.0 rejects the envelope. The actor may still move to a newer host.
    if (codeOf(error) === "INVALID_INPUT") return true;
    throw error;
  }
}
