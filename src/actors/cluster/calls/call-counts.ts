/** Lets the metrics read how many calls of a node wait for actors. Nothing is counted between two readings. */
import type { NodeCore } from "../../../tree/node/core/core.js";

type CallCount = readonly [kind: string, count: number];

const readersByCore = new WeakMap<NodeCore, readonly (() => Iterable<CallCount>)[]>();

export function addCallCounts(core: NodeCore, read: () => Iterable<CallCount>): void {
  readersByCore.set(core, [...(readersByCore.get(core) ?? []), read]);
}

/** A kind may occur several times. */
export function callCountsOf(core: NodeCore): readonly CallCount[] {
  return (readersByCore.get(core) ?? []).flatMap((read) => [...read()]);
}
