/**
 * JSON with dates, big integers and bytes: `{ "$date": ms }`, `{ "$bigint": "1" }` and `{ "$bytes": base64 }`.
 * A key of the user's that starts with `$` gets a second one, so no data can pass for a tag.
 */

/** @throws RangeError if the value refers to itself */
export function encode(value: unknown): string {
  return JSON.stringify(tagged(value));
}

/** Tells a view from others, also from one of the same revision for another user. The hash is FNV-1a. */
export function digestOf(view: { readonly revision: number }): string {
  const text = encode(view);
  let hash = 0x811c9dc5;
  for (let place = 0; place < text.length; place++) hash = Math.imul(hash ^ text.charCodeAt(place), 0x01000193);
  return `${view.revision}.${hash >>> 0}`;
}

function tagged(value: unknown): unknown {
  if (typeof value === "bigint") return { $bigint: String(value) };
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(tagged);
  // Unlike instanceof, this works for the values of another realm.
  const type = Object.prototype.toString.call(value);
  if (type === "[object Date]") return { $date: (value as Date).getTime() };
  if (type === "[object Uint8Array]") {
    return { $bytes: btoa(Array.from(value as Uint8Array, (byte) => String.fromCharCode(byte)).join("")) };
  }
  if ("toJSON" in value && typeof value.toJSON === "function") return tagged(value.toJSON());
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key.replace(/^\$/, "$$$$"), tagged(inner)]));
}

/** Turns parsed JSON into the value that was encoded. It never changes a prototype. @throws Error for a malformed tag */
export function revive(json: unknown): unknown {
  if (typeof json !== "object" || json === null) return json;
  if (Array.isArray(json)) return json.map(revive);
  const entries: [string, unknown][] = Object.entries(json);
  const tag = entries.find(([key]) => key[0] === "$" && key[1] !== "$");
  if (tag === undefined)
    return Object.fromEntries(entries.map(([key, inner]) => [key.replace(/^\$/, ""), revive(inner)]));
  const [name, value] = entries.length === 1 ? tag : [];
  if (name === "$date" && (typeof value === "number" || value === null)) return new Date(value ?? NaN);
  if (name === "$bigint" && typeof value === "string") return BigInt(value);
  if (name === "$bytes" && typeof value === "string") return Uint8Array.from(atob(value), (char) => char.charCodeAt(0));
  throw new SyntaxError("malformed tag");
}
