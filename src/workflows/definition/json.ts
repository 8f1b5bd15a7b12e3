/** A run keeps JSON, dates, bytes and bigints, as a task does. Anything else is rejected where it is given. */
import { asBuffer } from "../../../machines/state/buffer-marks.js";
import { exceedsBytes } from "../../../machines/state/value-size.js";
import { isName, NAME_RULE } from "../../../machines/workflows/records.js";
import { asJson } from "../../../machines/workflows/typed-values.js";
import { InvalidOptionError, UnsupportedPayloadError } from "../../base/errors.js";
import { isBytes, isDate } from "../../base/realms.js";
import { fits64Bits } from "../../tree/protocol/payloads/payload-encoder.js";
import { expandsTooFar } from "../../tree/protocol/payloads/expanded-size.js";

const JSON_DEPTH_MAX = 100;
const KEPT_LENGTH_MAX = 2_000;
/** A value above this size is checked for shared parts before it is copied. */
const MEASURED_BYTES = 262_144;

/** The keys that lead to a part of a value, after the name of the value. */
export type Path = readonly (string | number)[];

/** Gives what is kept for a value which is no JSON, or undefined to have that value rejected. */
export type Substitute = (value: unknown, path: Path) => unknown;

/**
 * Returns a copy that shares nothing with the value, without the properties that are undefined. Half of a surrogate
 * pair becomes U+FFFD, as in a payload.
 * `measure` is called for a large value, and returns the part of it whose repetitions count against the size limit.
 *
 * @throws UnsupportedPayloadError with the path to the part that is no JSON
 */
export function copyJson<Value>(
  field: string,
  value: Value,
  substitute?: Substitute,
  measure?: (value: Value) => unknown,
): Value {
  if (value === undefined) return value;
  if (exceedsBytes(value, MEASURED_BYTES) && expandsTooFar(measure?.(value) ?? value))
    throw refuse([field], "is too large, because parts that it refers to many times are stored each time");
  return copy(value, [field], substitute) as Value;
}

/** As `copyJson`, but keeps dates, bytes, `Buffer`s and bigints. */
export function copyValue<Value>(field: string, value: Value): Value {
  return copyJson(field, value, copyTyped);
}

/** The `Substitute` that keeps dates, bytes and bigints. */
export function copyTyped(value: unknown, path: Path): unknown {
  if (Buffer.isBuffer(value)) return asBuffer(new Uint8Array(value));
  if (isBytes(value)) return new Uint8Array(value);
  if (isDate(value)) {
    if (Number.isNaN(value.getTime())) throw refuse(path, "is an invalid Date");
    return new Date(value.getTime());
  }
  if (typeof value !== "bigint") throw refuse(path, `must be JSON, a Date, bytes or a bigint, got ${kindOf(value)}`);
  if (!fits64Bits(value)) throw refuse(path, "exceeds 64 bits");
  return value;
}

/** As `copyJson`, for a value of at most `bytesMax` as JSON. @throws InvalidOptionError if it is larger */
export function boundedJson<Value>(
  field: string,
  value: Value,
  bytesMax: number,
  substitute: Substitute = copyTyped,
): Value {
  const rule = `at most ${bytesMax} bytes (valueBytesMax; keep large data elsewhere, and pass its name)`;
  if (bytesMax !== Infinity && exceedsBytes(value, bytesMax))
    throw new InvalidOptionError(field, `more than ${bytesMax} bytes`, rule);
  const copied = copyJson(field, value, substitute);
  const bytes = Buffer.byteLength(JSON.stringify(asJson(copied)) ?? "");
  if (bytes > bytesMax) throw new InvalidOptionError(field, bytes, rule);
  return copied;
}

/** As `boundedJson`, for named values such as variables, which cannot be a date or bytes as a whole. */
export function boundedFields<Value>(field: string, value: Value, bytesMax: number): Value {
  return boundedJson(field, value, bytesMax, (part, path) => (path.length > 1 ? copyTyped(part, path) : undefined));
}

/** Counts a JSON value and all of its parts. */
export function countParts(value: unknown): number {
  if (typeof value !== "object" || value === null || isBytes(value)) return 1;
  return Object.values(value).reduce<number>((count, part) => count + countParts(part), 1);
}

/** As `boundedJson`, for what an executor returned: `undefined` in a list becomes null, so finished work does not fail. */
export function boundedResult(value: unknown, bytesMax: number): unknown {
  return boundedJson("result", value, bytesMax, nullForUndefined);
}

const nullForUndefined: Substitute = (value, path) => (value === undefined ? null : copyTyped(value, path));

/** @throws InvalidOptionError */
export function checkName(option: string, value: string): string {
  if (!isName(value)) throw new InvalidOptionError(option, value, NAME_RULE);
  return value;
}

/** Fit to be kept and sent, whatever it was. The end of a long one has its cause. */
export function shortText(text: string): string {
  return (
    text.length > KEPT_LENGTH_MAX ? `${text.slice(0, KEPT_LENGTH_MAX / 2)}…${text.slice(-KEPT_LENGTH_MAX / 2)}` : text
  ).toWellFormed();
}

type Way = (string | number)[];

function copy(value: unknown, way: Way, substitute: Substitute | undefined): unknown {
  if (typeof value === "string") return value.toWellFormed();
  if (typeof value === "boolean" || value === null || Number.isFinite(value)) return value;
  if (typeof value !== "object" || !(Array.isArray(value) || isPlain(value))) {
    const replacement = substitute?.(value, way);
    if (replacement === undefined) throw refuse(way, `must be JSON, got ${kindOf(value)}`);
    return replacement;
  }
  if (way.length > JSON_DEPTH_MAX)
    throw refuse(way.slice(0, 4), `contains itself, or has more than ${JSON_DEPTH_MAX} levels`);
  if (!Array.isArray(value)) return copyObject(value as Record<string, unknown>, way, substitute);
  const copied: unknown[] = [];
  for (const each of value) copied.push(copyAt(each, copied.length, way, substitute));
  return copied;
}

function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function kindOf(value: unknown): string {
  if (typeof value === "object") return `an instance of ${(Object.getPrototypeOf(value) as object).constructor.name}`;
  return typeof value === "number" ? String(value) : typeof value;
}

function copyObject(value: Record<string, unknown>, way: Way, substitute: Substitute | undefined): unknown {
  const copied: Record<string, unknown> = {};
  for (const key of Object.keys(value)) {
    if (key === "__proto__") throw refuse(way, "must not have a property __proto__");
    if (value[key] !== undefined) copied[key.toWellFormed()] = copyAt(value[key], key, way, substitute);
  }
  return copied;
}

function copyAt(value: unknown, key: string | number, way: Way, substitute: Substitute | undefined): unknown {
  way.push(key);
  const copied = copy(value, way, substitute);
  way.pop();
  return copied;
}

function refuse([field, ...keys]: Path, rule: string): UnsupportedPayloadError {
  return new UnsupportedPayloadError(
    `${field}${keys.map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`)).join("")}`,
    rule,
  );
}
