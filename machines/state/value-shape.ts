/**
 * Describes a user's value for an error's message. A message is shown to every viewer of the dashboard and exported with
 * traces, so it may name a value's type and its fields, and never what they hold.
 */

const FIELDS_NAMED_MAX = 8;
const NAME_LENGTH_MAX = 40;

/** Returns words such as `a string` or `an object with the fields status, iban`. Never throws. */
export function shapeOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  try {
    return objectShapeOf(value);
  } catch {
    // A proxy can throw at any access.
    return "an object";
  }
}

function objectShapeOf(value: object): string {
  if (Array.isArray(value)) return "an array";
  if (ArrayBuffer.isView(value)) return "bytes";
  const fields = Object.keys(value);
  if (fields.length === 0) return classShapeOf(value);
  const named = fields.slice(0, FIELDS_NAMED_MAX).map((name) => name.slice(0, NAME_LENGTH_MAX).toWellFormed());
  const more = fields.length > named.length ? ` and ${fields.length - named.length} more` : "";
  return `an object with the ${fields.length === 1 ? "field" : "fields"} ${named.join(", ")}${more}`;
}

function classShapeOf(value: object): string {
  const name: unknown = value.constructor?.name;
  const isNamed = typeof name === "string" && name !== "" && name !== "Object";
  return isNamed ? `an instance of ${name.slice(0, NAME_LENGTH_MAX)}` : "an object";
}
