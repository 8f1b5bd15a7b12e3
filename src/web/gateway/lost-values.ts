/** Finds the values in a view that JSON turns into `{}`. */
import { types } from "node:util";

export function hasMapOrSet(value: unknown, seen: Set<object> = new Set()): boolean {
  if (typeof value !== "object" || value === null || seen.has(value)) return false;
  if (ArrayBuffer.isView(value) || "toJSON" in value) return false;
  if (types.isMap(value) || types.isSet(value)) return true;
  seen.add(value);
  return Object.values(value).some((part) => hasMapOrSet(part, seen));
}
