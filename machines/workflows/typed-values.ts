/**
 * Keeps dates, bytes and bigints ("typed values") in records that are stored as JSON.
 *
 * `encodeRecord` turns each into a string, and adds the field `$types`, which has the shape of the paths to them:
 * `{ result: { at: "2030-01-31T12:00:00.000Z" }, $types: { result: { at: "date" } } }`. The field is beside the user's
 * data and never inside it, so no data can pass for a tag. A record without typed values stays as it is.
 *
 * The base64 text of a `Buffer` ends in a space.
 */
// oxlint-disable no-restricted-globals -- Date converts times here; nothing reads the clock
import { asBuffer } from "../state/buffer-marks.js";

const BUFFER_SUFFIX = " ";

type TypeName = "date" | "bytes" | "bigint";
type Types = TypeName | { readonly [key: string]: Types };
type Fields = Record<string, unknown>;

/** Whether this is a date, bytes or a bigint. The value must have passed `copyValue`. */
export function isTypedValue(value: unknown): value is Date | Uint8Array | bigint {
  return typeof value === "bigint" || isDate(value) || ArrayBuffer.isView(value);
}

/** Unlike `instanceof`, this works while a test's fake timers replace `Date`. Checked data has no other functions. */
export function isDate(value: unknown): value is Date {
  return isObject(value) && typeof value["getTime"] === "function";
}

export function hasTypedValues(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return typeof value === "bigint";
  if (Array.isArray(value)) return value.some(hasTypedValues);
  if (isTypedValue(value)) return true;
  for (const key in value) if (hasTypedValues((value as Fields)[key])) return true;
  return false;
}

/** Returns the value with a string in place of each typed value: RFC 3339, base64 or decimal. */
export function asJson(value: unknown): unknown {
  return hasTypedValues(value) ? split(value, "").json : value;
}

/** Returns the JSON form of one of our own records, or the record itself if it is JSON already. */
export function encodeRecord<Stored extends object>(record: Stored): Stored {
  return encode(record, BUFFER_SUFFIX);
}

/** As `encodeRecord`, with plain base64 for a `Buffer` too: for other languages, and for digests that are stored. */
export function encodeWithPlainBytes<Stored extends object>(record: Stored): Stored {
  return encode(record, "");
}

function encode<Stored extends object>(record: Stored, bufferSuffix: string): Stored {
  if (!hasTypedValues(record)) return record;
  const { json, types } = split(record, bufferSuffix);
  return { ...(json as Stored), $types: types };
}

/** Reverses `encodeRecord`, without changing its argument. @throws Error if `$types` does not fit the record */
export function decodeRecord<Stored extends object>(stored: Stored): Stored {
  if (!("$types" in stored)) return stored;
  const { $types, ...json } = stored;
  return join(json, $types) as Stored;
}

function split(value: unknown, bufferSuffix: string): { readonly json: unknown; readonly types?: Types } {
  if (typeof value === "bigint") return { json: String(value), types: "bigint" };
  if (isDate(value)) return { json: value.toISOString(), types: "date" };
  if (ArrayBuffer.isView(value)) {
    const text = Buffer.from(value as Uint8Array).toString("base64");
    return { json: Buffer.isBuffer(value) ? text + bufferSuffix : text, types: "bytes" };
  }
  if (!isObject(value)) return { json: value };
  const json = shallowCopy(value);
  const types: [string, Types][] = [];
  for (const key of Object.keys(value)) {
    const part = split(value[key], bufferSuffix);
    if (part.types === undefined) continue;
    json[key] = part.json;
    types.push([key, part.types]);
  }
  return types.length === 0 ? { json: value } : { json, types: Object.fromEntries(types) };
}

function join(json: unknown, types: unknown): unknown {
  if (typeof json === "string") return parse(json, types);
  if (!isObject(json) || !isObject(types)) throw misfit();
  const value = shallowCopy(json);
  for (const key of Object.keys(types)) {
    if (!Object.hasOwn(json, key)) throw misfit();
    value[key] = join(json[key], types[key]);
  }
  return value;
}

function parse(text: string, type: unknown): Date | Uint8Array | bigint {
  if (type === "date") return new Date(text);
  if (type === "bytes") {
    const bytes = new Uint8Array(Buffer.from(text, "base64"));
    return text.endsWith(BUFFER_SUFFIX) ? asBuffer(bytes) : bytes;
  }
  if (type === "bigint" && /^-?\d{1,20}$/.test(text)) return BigInt(text);
  throw misfit();
}

function misfit(): Error {
  return new Error("the field $types of a stored record does not match its values");
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null;
}

function shallowCopy(value: object): Fields {
  return (Array.isArray(value) ? [...(value as unknown[])] : { ...value }) as Fields;
}
