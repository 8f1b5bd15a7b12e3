/**
 * Reads the marks with which releases up to 0.12.0 recorded the `Buffer`s of a stored value, beside its plain bytes.
 *
 * A mark is `true` if all bytes in a value are `Buffer`s. Otherwise it has the marks of each field or element with one.
 */

type Fields = Record<string, unknown>;

/** Returns the value with `Buffer`s for the marked bytes, without changing it. Marks that do not fit are ignored. */
export function withBuffers<Value>(value: Value, marks: unknown): Value {
  if (!isObject(value) || (marks !== true && !isObject(marks))) return value;
  if (ArrayBuffer.isView(value)) return marks === true ? (asBuffer(value) as Value) : value;
  let copy: Fields | undefined;
  for (const key of Object.keys(value)) {
    const part = withBuffers(value[key], marks === true ? marks : marks[key]);
    if (part === value[key]) continue;
    copy ??= (Array.isArray(value) ? [...value] : { ...value }) as Fields;
    copy[key] = part;
  }
  return (copy ?? value) as Value;
}

/** Returns a `Buffer` over the same memory. `Buffer.from(bytes)` would use Node's pool, which `.buffer` then exposes. */
export function asBuffer({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return Buffer.from(buffer, byteOffset, byteLength);
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}
