/**
 * Records which bytes in a value are `Buffer`s, because every codec here decodes bytes as a plain `Uint8Array`.
 *
 * Store the result of `bufferMarksOf` beside the encoded value. After decoding, call `withBuffers`.
 * `PayloadEncoder.hasBuffers` saves the search in other values.
 */

/** `true` if all bytes in a value are `Buffer`s. Otherwise the marks of each field or element that has a `Buffer`. */
export type BufferMarks = true | FieldMarks;

export interface FieldMarks {
  readonly [key: string]: BufferMarks;
}

type Fields = Record<string, unknown>;

interface Search {
  /** How many plain `Uint8Array`s it has met. */
  plainCount: number;
}

/** Returns undefined for a value without a `Buffer`. The value must have been encoded or copied, so that it is finite. */
export function bufferMarksOf(value: unknown): BufferMarks | undefined {
  return searchValue(value, { plainCount: 0 });
}

/** As `bufferMarksOf`, but names the fields, so that the marks also fit an object that has further fields. */
export function fieldMarksOf(fields: object): FieldMarks | undefined {
  return searchFields(fields as Fields, { plainCount: 0 });
}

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

function searchValue(value: unknown, search: Search): BufferMarks | undefined {
  if (!isObject(value)) return undefined;
  if (ArrayBuffer.isView(value)) {
    if (Buffer.isBuffer(value)) return true;
    search.plainCount += 1;
    return undefined;
  }
  const before = search.plainCount;
  const marks = searchFields(value, search);
  return marks !== undefined && search.plainCount === before ? true : marks;
}

function searchFields(fields: Fields, search: Search): FieldMarks | undefined {
  let marks: Record<string, BufferMarks> | undefined;
  for (const key of Object.keys(fields)) {
    const found = searchValue(fields[key], search);
    if (found === undefined) continue;
    marks ??= {};
    marks[key] = found;
  }
  return marks;
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}
