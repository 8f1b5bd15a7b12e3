/** What a run keeps is JSON. What would come back as something else is refused where it is given. */
import { isName, NAME_RULE } from "../../../machines/workflows/records.js";
import { InvalidOptionError, UnsupportedPayloadError } from "../../errors.js";

const JSON_DEPTH_MAX = 100;
const KEPT_LENGTH_MAX = 2_000;

/**
 * A copy that shares nothing with the value, without the properties that are undefined.
 *
 * @throws UnsupportedPayloadError with the way to what is no JSON
 */
export function copyJson<Value>(field: string, value: Value): Value {
  return value === undefined ? value : (copy(value, [field]) as Value);
}

/** As `copyJson`. @throws InvalidOptionError if it takes more */
export function boundedJson<Value>(field: string, value: Value, bytesMax: number): Value {
  const copied = copyJson(field, value);
  const bytes = Buffer.byteLength(JSON.stringify(copied) ?? "");
  if (bytes <= bytesMax) return copied;
  throw new InvalidOptionError(
    field,
    bytes,
    `at most ${bytesMax} bytes (valueBytesMax; keep large data elsewhere, and pass its name)`,
  );
}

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

function copy(value: unknown, way: Way): unknown {
  if (typeof value === "string" || typeof value === "boolean" || value === null || Number.isFinite(value)) return value;
  if (typeof value !== "object")
    throw refuse(way, `must be JSON, got ${typeof value === "number" ? value : typeof value}`);
  if (way.length > JSON_DEPTH_MAX)
    throw refuse(way.slice(0, 4), `contains itself, or has more than ${JSON_DEPTH_MAX} levels`);
  if (!Array.isArray(value)) return copyObject(value as Record<string, unknown>, way);
  const copied: unknown[] = [];
  for (const each of value) copied.push(copyAt(each, copied.length, way));
  return copied;
}

function copyObject(value: Record<string, unknown>, way: Way): unknown {
  const prototype = Object.getPrototypeOf(value) as object | null;
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  if (!isPlain) throw refuse(way, `must be JSON, got an instance of ${prototype.constructor.name}`);
  const copied: Record<string, unknown> = {};
  for (const key of Object.keys(value)) {
    if (key === "__proto__") throw refuse(way, "must not have a property __proto__");
    if (value[key] !== undefined) copied[key] = copyAt(value[key], key, way);
  }
  return copied;
}

function copyAt(value: unknown, key: string | number, way: Way): unknown {
  way.push(key);
  const copied = copy(value, way);
  way.pop();
  return copied;
}

function refuse([field, ...keys]: Way, rule: string): UnsupportedPayloadError {
  return new UnsupportedPayloadError(
    `${field}${keys.map((key) => (typeof key === "number" ? `[${key}]` : `.${key}`)).join("")}`,
    rule,
  );
}
