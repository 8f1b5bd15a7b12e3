/** Every crash copies its data unasked, so that must neither run a user's getter nor take long. */
import { types } from "node:util";
import { isPlainPrototype } from "../../base/realms.js";
import { isActorRef } from "../plain-context.js";
import { GETTER, storedValueOf } from "../stored-value.js";

/** Whether the value has no getter, and at most so many parts. A part counts each time that it is reached. */
export function isSafeToCopy(root: unknown, partsMax: number): boolean {
  const parts = [root];
  try {
    for (const value of parts) {
      const inner = partsOf(value, partsMax - parts.length);
      if (inner === null) return false;
      parts.push(...inner);
    }
    return true;
  } catch {
    // A proxy may throw.
    return false;
  }
}

/** Null for a getter, and for more than `countMax` parts. */
function partsOf(value: unknown, countMax: number): readonly unknown[] | null {
  if (value === GETTER) return null;
  if (typeof value !== "object" || value === null) return [];
  if (Array.isArray(value)) return value.length > countMax ? null : value;
  if (types.isSet(value) || types.isMap(value)) return value.size > countMax ? null : [...value];
  if (!isPlainPrototype(Object.getPrototypeOf(value)) || isActorRef(value)) return [];
  const names = Object.keys(value);
  return names.length > countMax ? null : names.map((name) => storedValueOf(value, name));
}
