/** Collects the limits that a node's queues have found for their handlers, for the node's metrics. */
import type { NodeCore } from "./core.js";

const limits = new WeakMap<NodeCore, readonly { readonly lowest: number }[]>();

export function addLimit(core: NodeCore, limit: { readonly lowest: number }): void {
  limits.set(core, [...(limits.get(core) ?? []), limit]);
}

/** The option `concurrency`, or the lowest limit that the node has found, for all handlers or for one operation. */
export function concurrencyOf(core: NodeCore): number {
  return Math.min(core.options.concurrency, ...(limits.get(core) ?? []).map(({ lowest }) => lowest));
}
