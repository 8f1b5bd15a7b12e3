/** Describes what has crashed a machine. Clients of web services often reject with a record, whose values no message may hold. */
import { KEPT_TEXT } from "../../../base/logging/kept-text.js";
import { isError, isThrownData, printedDataOf, propertyOf, shortened, textOf } from "../../../base/mishaps.js";
import { isSecretName, redactedStart } from "../../../base/secrets.js";

const FIELDS_MAX = 20;
const FIELD_LENGTH_MAX = 200;
/** These names are too common to count as secrets everywhere, but in a rejected request they usually hold one. */
const SHORT_SECRET_NAME = /^(?:auth|key|pass|pin|pwd)$/i;

/** The message of an error, or what a record says and its fields. It is only for the log of the machine's owner. */
export function crashTextForLog(thrown: unknown): string {
  const said = isThrownData(thrown) ? printedDataOf(thrown) : textOf(thrown);
  const parts = [said, fieldsOf(thrown)].filter((part) => part !== null);
  return parts.length === 0 ? textOf(thrown) : parts.join(" ");
}

/** Returns a logger's arguments for `lead: what was thrown`. The text that the node keeps for the dashboard has no values. */
export function crashLine(fields: object, lead: string, thrown: unknown): [fields: object, message: string] {
  return [{ ...fields, [KEPT_TEXT]: `${lead}: ${textOf(thrown)}` }, `${lead}: ${crashTextForLog(thrown)}`];
}

/** Returns a record's scalar fields as JSON, or null. Nested ones are left out, because they often hold the failed request. */
function fieldsOf(thrown: unknown): string | null {
  if (typeof thrown !== "object" || thrown === null || isError(thrown)) return null;
  const fields = namesOf(thrown)
    .filter((name) => name !== "message" && !isSecretName(name) && !SHORT_SECRET_NAME.test(name))
    .map((name) => [shortened(name, FIELD_LENGTH_MAX), scalarOf(propertyOf(thrown, name))] as const)
    .filter(([, value]) => value !== undefined);
  return fields.length === 0 ? null : JSON.stringify(Object.fromEntries(fields.slice(0, FIELDS_MAX)));
}

/** A proxy may throw. */
function namesOf(record: object): readonly string[] {
  try {
    return Array.isArray(record) ? [] : Object.keys(record);
  } catch {
    return [];
  }
}

function scalarOf(value: unknown): unknown {
  if (typeof value === "string") return shortened(redactedStart(value), FIELD_LENGTH_MAX);
  return typeof value === "number" || typeof value === "boolean" ? value : undefined;
}
