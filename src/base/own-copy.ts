/**
 * Copies one decoded value for each of its receivers, so that a receiver's changes reach no other. That is cheaper than
 * decoding the value again, because the copies share their strings, and it keeps what a schema has made of the value.
 */
import { types } from "node:util";
import { isBytes, isDate, isPlainPrototype } from "./realms.js";

/** Returns the copy of an object that needs a rule of its own, or undefined for any other object. */
export type CopySpecial = (value: object, copying: Copying) => unknown;

/**
 * Copies plain objects, arrays, dates, bytes, maps and sets, at any depth. Instances of other classes are shared, because
 * a copy would lack their private state.
 */
export function ownCopy<Value>(value: Value, copySpecial?: CopySpecial): Value {
  return new Copying(copySpecial).copy(value);
}

/** One run of `ownCopy`, which copies each object once. */
export class Copying {
  /** By original. A container is entered before its parts are copied, so that a cycle ends. */
  readonly copies = new Map<object, unknown>();
  readonly #copySpecial: CopySpecial | undefined;

  constructor(copySpecial: CopySpecial | undefined) {
    this.#copySpecial = copySpecial;
  }

  copy<Value>(value: Value): Value {
    if (typeof value !== "object" || value === null) return value;
    const known = this.copies.get(value);
    if (known !== undefined) return known as Value;
    const copy = this.#copySpecial?.(value, this) ?? copyObject(value, this);
    this.copies.set(value, copy);
    return copy as Value;
  }
}

function copyObject(value: object, copying: Copying): unknown {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (isPlainPrototype(prototype)) return copyFields(value, prototype, copying);
  if (isBytes(value)) return Uint8Array.prototype.slice.call(value);
  // A built-in class of any realm inherits directly from Object, and a user's subclass of it does not.
  if (!isPlainPrototype(Object.getPrototypeOf(prototype) as object | null)) return value;
  if (Array.isArray(value)) return copyItems(value, copying);
  if (isDate(value)) return new Date(value);
  if (types.isMap(value)) return copyMap(value, copying);
  return types.isSet(value) ? copySet(value, copying) : value;
}

function copyFields(fields: object, prototype: object | null, copying: Copying): object {
  const copy: Record<string, unknown> = { ...fields };
  if (prototype === null) Object.setPrototypeOf(copy, null);
  copying.copies.set(fields, copy);
  for (const key of Object.keys(copy)) {
    const part = copy[key];
    if (typeof part === "object") copy[key] = copying.copy(part);
  }
  return copy;
}

function copyItems(items: readonly unknown[], copying: Copying): unknown[] {
  const copy = items.slice();
  copying.copies.set(items, copy);
  // `forEach` leaves the holes of a sparse array as they are.
  items.forEach((item, at) => {
    if (typeof item === "object") copy[at] = copying.copy(item);
  });
  return copy;
}

function copyMap(map: ReadonlyMap<unknown, unknown>, copying: Copying): Map<unknown, unknown> {
  const copy = new Map<unknown, unknown>();
  copying.copies.set(map, copy);
  for (const [key, item] of map) copy.set(copying.copy(key), copying.copy(item));
  return copy;
}

function copySet(set: ReadonlySet<unknown>, copying: Copying): Set<unknown> {
  const copy = new Set<unknown>();
  copying.copies.set(set, copy);
  for (const item of set) copy.add(copying.copy(item));
  return copy;
}
