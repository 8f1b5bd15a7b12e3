/**
 * Finds the instances of classes in a view whose data would not reach the page. The codec sends an instance's own fields,
 * so it would drop the values of getters and private fields. This check is not part of the codec, which browsers download.
 */
import { types } from "node:util";
import { isPlainPrototype } from "../../base/realms.js";

/** @throws TypeError that names the field */
export function checkInstances(value: unknown, field: string, seen: Set<object> = new Set()): void {
  if (typeof value !== "object" || value === null || seen.has(value)) return;
  if (ArrayBuffer.isView(value) || "toJSON" in value) return;
  seen.add(value);
  const isCollection = Array.isArray(value) || types.isMap(value) || types.isSet(value);
  if (!isCollection && hidesData(value)) {
    throw new TypeError(
      `${field} is an instance of ${value.constructor.name} whose data is not in its own fields; return a plain object, or give the class a toJSON method`,
    );
  }
  const parts: object = isCollection && !Array.isArray(value) ? Array.from(value as Iterable<unknown>) : value;
  for (const [key, part] of Object.entries(parts)) checkInstances(part, `${field}.${key}`, seen);
}

function hidesData(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return !isPlainPrototype(prototype) && (Object.keys(value).length === 0 || hasGetter(prototype));
}

function hasGetter(prototype: object | null): boolean {
  if (isPlainPrototype(prototype)) return false;
  const hasOwn = Object.values(Object.getOwnPropertyDescriptors(prototype)).some((each) => each.get !== undefined);
  return hasOwn || hasGetter(Object.getPrototypeOf(prototype) as object | null);
}
