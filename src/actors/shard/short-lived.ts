/**
 * What waits for a commit is not made by an object or array literal. After a burst in which most objects of one literal
 * outlive a collection, V8 creates all later ones in the old generation, where they keep whole events alive until a full
 * collection. That doubles the cost of garbage collection. Instances of a class, and the result of `listOf`, are exempt.
 */

export function listOf<Item>(...items: Item[]): Item[] {
  return items;
}

/** One empty list for all actors, which stays in the processor's cache. */
export const NONE: readonly never[] = [];
