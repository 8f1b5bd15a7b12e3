/** A deep copy for values that `structuredClone` rejects, such as those with functions. */
import { isBytes, isDate, isPlainPrototype } from "../../base/realms.js";
import { copyWith } from "../../tree/statechart/plain-context.js";

/** Copies what can be stored and changed in place. Functions and other objects are shared. */
export function copyData<Value>(value: Value): Value {
  return copyWith(value, copyObject) as Value;
}

function copyObject(value: object, copyPart: (part: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map(copyPart);
  if (isDate(value)) return new Date(value);
  if (isBytes(value)) return Uint8Array.prototype.slice.call(value);
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (!isPlainPrototype(prototype)) return value;
  const copy: Record<string, unknown> = { ...value };
  for (const key of Object.keys(copy)) copy[key] = copyPart(copy[key]);
  return prototype === null ? Object.setPrototypeOf(copy, null) : copy;
}
