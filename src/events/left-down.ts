/** Says whether a child has ended for good, so that callers and askers need not wait for it. */
import type { NodeParts } from "../tree/node/node-parts.js";

/** Whether the node's supervisor has run this child, and does not start it again unless its user says so. */
export function isLeftDown({ owned, coordinator }: NodeParts, id: string): boolean {
  const child = owned.has(id) ? owned.supervision.machine.get(id) : undefined;
  if (child?.state !== "stopped" || !child.terminated) return false;
  // While the parent itself starts or recovers, a stopped child may only be waiting for its turn.
  return child.generation > 0 && coordinator.isAvailable;
}
