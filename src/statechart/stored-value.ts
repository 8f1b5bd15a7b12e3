/** Reads a user's record without running its getters, which may load data or have other effects. */

/** Stands for the value of a field that has a getter. */
export const GETTER = Symbol("getter");

/** Returns the value of an own field, or `GETTER`. */
export function storedValueOf(record: object, name: string): unknown {
  const field = Object.getOwnPropertyDescriptor(record, name);
  return field?.get === undefined ? field?.value : GETTER;
}
