/**
 * Copies one decoded value for each of its receivers, so that a receiver's changes reach no other. That is cheaper than
 * decoding the value again, because the copies share their strings, and it keeps what a schema has made of the value.
 */
import { types } from "node:util";
import { isBytes, isDate, isPlainPrototype } from "./realms.js";
import { isSparse, mapItems } from "./sparse-arrays.js";

/** Deeper containers are filled later, so that no depth overflows the call stack. */
const NESTED_FILLS_MAX = 200;

/** Returns the copy of an object that needs a rule of its own, or undefined for any other object. */
export type CopySpecial = (value: object, copying: Copying) => unknown;

/**
 * Copies plain objects, arrays, dates, bytes, maps and sets, at any depth. Instances of other classes are shared, because
 * a copy would lack their private state.
 */
export function ownCopy<Value>(value: Value, copySpecial?: CopySpecial): Value {
  const copying = new Copying(copySpecial);
  const copy = copying.copy(value);
  copying.finish();
  return copy;
}

/** One run of `ownCopy`, which copies each object once. */
export class Copying {
  /** By original. A container is entered before its parts are copied, so that a cycle ends. */
  readonly copies = new Map<object, unknown>();
  readonly #copySpecial: CopySpecial | undefined;
  #depth = 0;
  #deferred: (() => void)[] | null = null;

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

  /** Enters the copy of a container, and has `fill` put the copies of the original's parts into it. */
  filled<Kind extends object>(
    original: Kind,
    copy: Kind,
    fill: (original: Kind, copy: Kind, copying: Copying) => void,
  ): Kind {
    this.copies.set(original, copy);
    if (this.#depth >= NESTED_FILLS_MAX) {
      this.#defer(original, copy, fill);
      return copy;
    }
    this.#depth += 1;
    fill(original, copy, this);
    this.#depth -= 1;
    return copy;
  }

  finish(): void {
    if (this.#deferred !== null) for (const fill of this.#deferred) fill();
  }

  #defer<Kind>(original: Kind, copy: Kind, fill: (original: Kind, copy: Kind, copying: Copying) => void): void {
    this.#deferred ??= [];
    this.#deferred.push(() => fill(original, copy, this));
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
  if (types.isMap(value)) return copying.filled(value, new Map(), fillMap);
  return types.isSet(value) ? copying.filled(value, new Set(), fillSet) : value;
}

function copyFields(fields: object, prototype: object | null, copying: Copying): object {
  const copy = { ...fields };
  if (prototype === null) Object.setPrototypeOf(copy, null);
  return copying.filled(fields, copy, fillFields);
}

function fillFields(_original: object, copy: object, copying: Copying): void {
  const fields = copy as Record<string, unknown>;
  for (const key of Object.keys(fields)) {
    const part = fields[key];
    if (typeof part === "object") fields[key] = copying.copy(part);
  }
}

function copyItems(items: unknown[], copying: Copying): unknown[] {
  if (!isSparse(items)) return copying.filled(items, items.slice(), fillItems);
  const copy = mapItems(items, (item) => item);
  return copying.filled<unknown[]>(items, copy, fillFields);
}

function fillItems(items: unknown[], copy: unknown[], copying: Copying): void {
  // `forEach` leaves holes as they are.
  items.forEach((item, at) => {
    if (typeof item === "object") copy[at] = copying.copy(item);
  });
}

function fillMap(map: Map<unknown, unknown>, copy: Map<unknown, unknown>, copying: Copying): void {
  for (const [key, item] of map) copy.set(copying.copy(key), copying.copy(item));
}

function fillSet(set: Set<unknown>, copy: Set<unknown>, copying: Copying): void {
  for (const item of set) copy.add(copying.copy(item));
}
