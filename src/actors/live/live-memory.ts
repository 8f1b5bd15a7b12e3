/** Counts what a replica holds for live actors in the application's memory limit. All sizes are estimates of the heap. */
import type { NodeCore } from "../../tree/node/core/core.js";
import { type LiveMemory, replicaContextOf } from "../../node-api/replica-context.js";

/** Starts and joins end at this share of the limit, so that the running actors can still send messages. */
export const ADMISSION_SHARE = 0.9;

/** A queue of broadcasts or changes may hold this much even in a full replica. */
export const BACKLOG_MIN_BYTES = 1_048_576;

/** A node outside an application has no limit. */
const UNLIMITED: LiveMemory = { add: () => {}, addActorBytes: () => {}, whyFull: () => null };

export function memoryOf(core: NodeCore): LiveMemory {
  return replicaContextOf(core)?.liveMemory ?? UNLIMITED;
}
