/**
 * What waits for a commit is not made by an object or array literal. After a burst in which most objects of one literal
 * outlive a collection, V8 creates all later ones in the old generation, where they keep whole events alive until a full
 * collection. That doubles the cost of garbage collection. Instances of a class are exempt, and so are empty
 * object literals, spreads and the results of the functions below.
 */

export function listOf<Item>(...items: Item[]): Item[] {
  return items;
}

/** Returns `{ value }`. */
export function withValue<Value>(value: Value): { readonly value: Value } {
  const holder: { value?: Value } = {};
  holder.value = value;
  return holder as { value: Value };
}

/** One empty list for all actors, which stays in the processor's cache. */
export const NONE: readonly never[] = [];
