/**
 * The part `idle`: what a node costs that does nothing. Each tree has a root, mids, and a hundred leaves below each mid. It
 * runs in a process of its own, over the memory transport and with heartbeats.
 */
import type { BenchOptions } from "../harness/bench.js";

const SIZES = [1_000, 10_000, 100_000] as const;
/** The tree that is watched while it idles. */
const WATCHED_LEAVES = 10_000;
/** Beats between nodes of one thread are spread over two minutes, so that each part of these is like the others. */
const IDLE_MS = { smoke: 10, short: 15_000, long: 60_000 };
/** Until what was needed to get ready has been let go. */
const CALMING_MS = 2_000;

export interface IdleTree {
  readonly leaves: number;
  readonly calmingMs: number;
  /** How long its CPU time is watched, if at all. */
  readonly idleMs: number | null;
}

export function idleVariant(leaves: number): string {
  return `${leaves.toLocaleString("en")} leaves`;
}

export function idleTrees({ length, operations }: BenchOptions): readonly IdleTree[] {
  return (operations === null ? SIZES : [operations]).map((leaves) => ({
    leaves,
    calmingMs: length === "smoke" ? 0 : CALMING_MS,
    idleMs: leaves === WATCHED_LEAVES ? IDLE_MS[length] : null,
  }));
}
