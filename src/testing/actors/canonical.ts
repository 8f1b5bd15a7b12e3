/** Writes values as text that is equal for the model and the hosted actor whenever the values mean the same. */
import { inspect, types } from "node:util";
import { propertyOf } from "../../base/mishaps.js";
import { isBytes, isPlainPrototype } from "../../base/realms.js";
import { mapItems } from "../../base/sparse-arrays.js";

const UNABRIDGED = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity } as const;

/** Actors and errors appear as they do in a view. The numbers of unnamed children are left out. */
export function canonical(value: unknown): string {
  return inspect(plain(value, []), { ...UNABRIDGED, sorted: true, compact: true }).replaceAll(
    /'spawn:\d+'/g,
    "'spawn'",
  );
}

function plain(value: unknown, parents: readonly object[]): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (parents.includes(value)) return "[Circular]";
  const inner = (part: unknown): unknown => plain(part, [...parents, value]);
  if (Array.isArray(value)) return mapItems(value, inner);
  if (isBytes(value)) return new Uint8Array(value);
  if (types.isNativeError(value))
    return inner({ name: value.name, message: value.message, code: propertyOf(value, "code") });
  if (typeof propertyOf(value, "getSnapshot") === "function") return { id: propertyOf(value, "id") };
  if (!isPlainPrototype(Object.getPrototypeOf(value))) return value;
  const fields = Object.entries(value).filter(([, part]) => part !== undefined);
  return Object.fromEntries(fields.map(([name, part]) => [name, inner(part)]));
}

/** Copies the arrays and plain objects of a sample, so that a machine that changes them cannot affect the next run. */
export function copyOf<Value>(value: Value): Value {
  if (Array.isArray(value)) return mapItems(value, copyOf) as Value;
  if (typeof value !== "object" || value === null || !isPlainPrototype(Object.getPrototypeOf(value))) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyOf(part)])) as Value;
}
