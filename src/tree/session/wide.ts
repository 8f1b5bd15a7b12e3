/** The limits of a _wide_ parent: one that has sessions with more than 500 children in other threads. */

export const NARROW_MAX = 500;

/** Leaves time for several repeats before a reach check gives up. */
const DEAD_SHARE_MAX = 0.2;

export function isWide(distantChildren: number): boolean {
  return distantChildren > NARROW_MAX;
}

/** How long a wide parent or its child may postpone one repeat, in milliseconds. */
export function holdMaxMs(deadMs: number): number {
  return Math.floor(DEAD_SHARE_MAX * deadMs);
}
