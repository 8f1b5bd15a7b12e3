/**
 * Stops live actors from multiplying in a heap that is nearly full. Their contexts cannot be estimated, because they may
 * hold sockets and values that all of them share, so this reads the heap itself.
 */
import { getHeapSpaceStatistics } from "node:v8";

/** V8 collects at the latest halfway between the kept data and the limit, so garbage alone does not reach this share. */
const FULL_SHARE = 0.7;

export class HeapGuard {
  readonly #heapBytes: number;
  /** What was counted for live actors when the heap became full. */
  #liveBytesMax: number | null = null;

  constructor(heapBytes: number) {
    this.#heapBytes = heapBytes;
  }

  /** The places of ended actors are free at once, although the heap shrinks only at its next collection. */
  isFull(liveBytes: number): boolean {
    if (oldGenerationUsedBytes() < FULL_SHARE * this.#heapBytes) {
      this.#liveBytesMax = null;
      return false;
    }
    this.#liveBytesMax ??= liveBytes;
    return liveBytes >= this.#liveBytesMax;
  }
}

export function oldGenerationUsedBytes(): number {
  const spaces = getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith("new_"));
  return spaces.reduce((sum, space) => sum + space.space_used_size, 0);
}
