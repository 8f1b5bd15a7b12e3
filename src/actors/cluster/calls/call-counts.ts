/** Lets the metrics read how many calls of a node wait for actors. Nothing is counted between two readings. */
import type { NodeCore } from "../../../tree/node/core/core.js";

type CallCount = readonly [kind: string, count: number];

const readersByCore = new WeakMap<NodeCore, Set<() => Iterable<CallCount>>>();

/** Returns a function that removes the reader. */
export function addCallCounts(core: NodeCore, read: () => Iterable<CallCount>): () => void {
  const readers = readersByCore.get(core) ?? new Set();
  readersByCore.set(core, readers.add(read));
  return () => void readers.delete(read);
}

/** A kind may occur several times. */
export function callCountsOf(core: NodeCore): readonly CallCount[] {
  return Array.from(readersByCore.get(core) ?? []).flatMap((read) => [...read()]);
}
