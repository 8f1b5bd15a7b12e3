/** The one number that the gauge and a node's details show for its limits. */
import type { NodeCore } from "../core/core.js";
import { lowestSlotLimit } from "./late-successes.js";
import { lowestOperationLimit } from "./operation-limits.js";

/** Returns the node's `concurrency`, or the lowest limit that it has found, for all handlers or for one operation. */
export function concurrencyOf(core: NodeCore): number {
  return Math.min(lowestSlotLimit(core), lowestOperationLimit(core));
}
