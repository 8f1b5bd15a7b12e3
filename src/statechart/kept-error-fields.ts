/**
 * Selects the fields of an error that a context or a checkpoint keeps, so that code which reads `error.status` decides
 * the same after a load.
 *
 * Objects are left out, because an HTTP client's error has its request's headers. The exceptions are the failures that
 * `failureOf` and `taskFailureOf` read, which a handler has declared for its callers.
 */
import { isBytes } from "../base/realms.js";
import { codeOf, isError, propertyOf, shortened } from "../base/mishaps.js";
import { isSecretName, redactedStart } from "../base/secrets.js";
import { PayloadEncoder } from "../tree/protocol/payloads/payload-encoder.js";

const FIELDS_MAX = 32;

/** Each store treats these itself. */
const STANDARD: ReadonlySet<string> = new Set(["name", "message", "stack", "cause", "errors", "__proto__"]);

/** The field with the handler's failure, by the code of the library's error. */
const FAILURE_FIELDS: ReadonlyMap<string, string> = new Map([
  ["HANDLER_FAILED", "details"],
  ["TASK_FAILED", "failure"],
  ["WORKFLOW_FAILED", "failure"],
]);

const encoder = new PayloadEncoder();

/** Returns the error's own strings, numbers, booleans and nulls, without secrets. The payload codec takes the result. */
export function keptFieldsOf(error: unknown): Record<string, unknown> {
  if (!isError(error)) return {};
  const names = Object.keys(error as Error).filter((name) => !STANDARD.has(name) && !isSecretName(name));
  const fields = names.map((name) => [name, simpleValueOf(propertyOf(error, name))] as const);
  const simple = fields.filter(([, value]) => value !== undefined).slice(0, FIELDS_MAX);
  return { ...Object.fromEntries(simple), ...failureIn(error) };
}

function simpleValueOf(value: unknown): unknown {
  if (typeof value === "string") return shortened(redactedStart(value));
  return value === null || typeof value === "boolean" || Number.isFinite(value) ? value : undefined;
}

function failureIn(error: unknown): Record<string, unknown> {
  const name = FAILURE_FIELDS.get(codeOf(error));
  const failure = name === undefined ? undefined : propertyOf(error, name);
  return name !== undefined && failure !== undefined && isBytes(encoder.encode(failure)) ? { [name]: failure } : {};
}
