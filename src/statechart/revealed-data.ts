/** Prepares a machine's context or event for the inspector and the dashboard, which also show a `Map` or `Set`. */
import { types } from "node:util";
import { redactSecrets } from "../base/secrets.js";
import { encodePayload } from "../tree/protocol/payloads/payload.js";
import { copyWith, plainCopyOf } from "./plain-context.js";

/** Returns the value as plain data, or undefined if it is too large or cannot be read or sent. */
export function revealedData(read: () => unknown, bytesMax: number): unknown {
  try {
    const data = copyWith(read(), (value, copyPart) => plainCopyOf(contentsOf(value, bytesMax), copyPart));
    return encodePayload(data, "value").length <= bytesMax ? data : undefined;
  } catch {
    return undefined;
  }
}

/** As `revealedData`, for the fields of an event beside its type. Undefined if it has none. */
export function revealedFields(event: { readonly type: string }, bytesMax: number): unknown {
  const read = (): unknown => {
    const { type: _, ...fields } = event;
    return Object.keys(fields).length === 0 ? undefined : fields;
  };
  return revealedData(read, bytesMax);
}

/** A collection that cannot fit is not copied. A map's keys become fields wherever they can, so that `hide` finds them. */
function contentsOf(value: unknown, sizeMax: number): object {
  if (types.isSet(value) && value.size <= sizeMax) return [...value];
  if (!types.isMap(value) || value.size > sizeMax) return value as object;
  const entries = [...value];
  if (entries.every(([key]) => isFieldName(key))) return Object.fromEntries(entries) as object;
  return entries.map(([key, item]) => (isFieldName(key) ? { [key]: item } : [key, item]));
}

/** Secrets are removed from values only, so a key that holds one must remain a value. */
function isFieldName(key: unknown): key is string {
  return typeof key === "string" && key !== "__proto__" && redactSecrets(key) === key;
}
