/** Prepares the context of a running machine for sending. */
import { types } from "node:util";
import { propertyOf } from "../base/mishaps.js";
import { isPlainPrototype } from "../base/realms.js";
import { mapItems } from "../base/sparse-arrays.js";

/** Deeper values are left to the payload codec, which rejects them by their path. */
const NESTING_MAX = 128;

/** Calls `copyObject` once for each object that it reaches. A cycle stays a cycle, which the payload codec rejects. */
export function copyWith(root: unknown, copyObject: typeof plainCopyOf): unknown {
  const copies = new Map<object, unknown>();
  const visit = (value: unknown, depth: number): unknown => {
    if (typeof value !== "object" || value === null || depth > NESTING_MAX) return value;
    if (copies.has(value)) return copies.get(value);
    copies.set(value, value);
    const copy = copyObject(value, (part) => visit(part, depth + 1));
    if (copy !== value) copies.set(value, copy);
    return copy;
  };
  return visit(root, 0);
}

/** Returns a copy in which each actor is `{ id }` and each error is `{ name, message, code }`, as durable actors send them. */
export function asPlainData(value: unknown): unknown {
  return copyWith(value, plainCopyOf);
}

/** Copies one object for `asPlainData`. */
export function plainCopyOf(value: object, copyPart: (part: unknown) => unknown): unknown {
  if (Array.isArray(value)) return mapItems(value, copyPart);
  if (isActorRef(value)) return { id: propertyOf(value, "id") };
  if (isPlainPrototype(Object.getPrototypeOf(value))) {
    const copy: Record<string, unknown> = { ...value };
    for (const key of Object.keys(copy)) copy[key] = copyPart(copy[key]);
    return copy;
  }
  return isError(value) ? fieldsOf(value) : value;
}

/** Returns a copy in which each error is `{ name, message, code }`. Actors and other class instances stay as they are. */
export function withPlainErrors(root: unknown): unknown {
  return copyWith(root, (value, copyPart) => {
    // Some libraries' errors only inherit from Error.
    if (value instanceof Error) return fieldsOf(value);
    return isActorRef(value) ? value : plainCopyOf(value, copyPart);
  });
}

function fieldsOf(error: Error): object {
  const code = propertyOf(error, "code");
  return {
    name: error.name,
    message: error.message,
    ...((typeof code === "string" || Number.isFinite(code)) && { code }),
  };
}

/** A DOMException, such as the reason of an aborted signal, is no native error. */
export function isError(value: object): value is Error {
  return types.isNativeError(value) || Object.prototype.toString.call(value) === "[object DOMException]";
}

export function isActorRef(value: object): boolean {
  return typeof propertyOf(value, "sessionId") === "string" && typeof propertyOf(value, "getSnapshot") === "function";
}
