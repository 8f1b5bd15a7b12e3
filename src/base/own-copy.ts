/**
 * Copies one decoded value for each of its receivers, so that a receiver's changes reach no other. That is cheaper than
 * decoding the value again, because the copies share their strings, and it keeps what a schema has made of the value.
 */
import { types } from "node:util";
import { isBytes, isDate, isPlainPrototype } from "./realms.js";

type Copies = Map<object, unknown>;

/**
 * Copies plain objects, arrays, dates, bytes, maps and sets, at any depth. Instances of other classes are shared, because
 * a copy would lack their private state.
 */
export function ownCopy<Value>(value: Value): Value {
  return copyOf(value, new Map()) as Value;
}

function copyOf(value: unknown, copies: Copies): unknown {
  if (typeof value !== "object" || value === null) return value;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (isPlainPrototype(prototype)) return copyFields(value, prototype, copies);
  if (isBytes(value)) return Uint8Array.prototype.slice.call(value);
  // A built-in class of any realm inherits directly from Object, and a user's subclass of it does not.
  if (!isPlainPrototype(Object.getPrototypeOf(prototype) as object | null)) return value;
  if (Array.isArray(value)) return copyItems(value, copies);
  if (isDate(value)) return new Date(value);
  if (types.isMap(value)) return copyMap(value, copies);
  return types.isSet(value) ? copySet(value, copies) : value;
}

function copyFields(fields: object, prototype: object | null, copies: Copies): object {
  const copy: Record<string, unknown> = { ...fields };
  if (prototype === null) Object.setPrototypeOf(copy, null);
  copies.set(fields, copy);
  for (const key of Object.keys(copy)) {
    const part = copy[key];
    if (typeof part === "object") copy[key] = copyOf(part, copies);
  }
  return copy;
}

function copyItems(items: readonly unknown[], copies: Copies): unknown[] {
  const copy: unknown[] = [];
  copies.set(items, copy);
  for (const item of items) copy.push(copyOf(item, copies));
  return copy;
}

function copyMap(map: ReadonlyMap<unknown, unknown>, copies: Copies): Map<unknown, unknown> {
  const copy = new Map<unknown, unknown>();
  copies.set(map, copy);
  for (const [key, item] of map) copy.set(copyOf(key, copies), copyOf(item, copies));
  return copy;
}

function copySet(set: ReadonlySet<unknown>, copies: Copies): Set<unknown> {
  const copy = new Set<unknown>();
  copies.set(set, copy);
  for (const item of set) copy.add(copyOf(item, copies));
  return copy;
}
