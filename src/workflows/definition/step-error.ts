/** The stored form of the error that failed a step's attempt. */
import type { StoredError } from "../../../machines/state/stored-error.js";
import { exceedsBytes } from "../../../machines/state/value-size.js";
import { leavesOutcomeUnknown } from "../../../machines/workflows/attempt-errors.js";
import { type StepError, stepError } from "../../../machines/workflows/retry.js";
import { propertyOf } from "../../base/mishaps.js";
import { retryHintsOf, toStoredError } from "../../statechart/stored-error.js";
import { copyJson } from "./json.js";
import { signOfLostAnswer } from "./lost-answer.js";

/** Above what `toStoredError` produces. */
const STORED_BYTES_MAX = 16_384;

/**
 * Converts what an executor threw. Keeps its cause, the parts of an `AggregateError`, and `details`. Never throws.
 *
 * If only its class or status shows that an answer was lost, a further part with the code `INTERRUPTED` records that.
 */
export function toStepError(thrown: unknown): StepError {
  const error: StepError = { name: "Error", ...toStoredError(thrown), ...retryHintsOf(thrown) };
  const sign = leavesOutcomeUnknown(error) ? undefined : signOfLostAnswer(thrown);
  if (sign === undefined) return error;
  const lost = stepError("INTERRUPTED", `the answer was lost (${sign}), so the request may have had its effect`);
  return { ...error, errors: [...(error.errors ?? []), lost] };
}

/** Returns an `Error` with the fields and the stack of a stored one. */
export function fromStepError(error: StepError): Error {
  return Object.assign(new Error(error.message), { stack: `${error.name}: ${error.message}` }, error);
}

/**
 * Reads an error that is plain data already: the answer of a node or a worker, or the `error` of `updateStep`. Anything
 * that does not have the fields of a `StepError`, or is too large, is treated as a thrown value. Never throws.
 */
export function readStepError(given: unknown): StepError {
  try {
    if (exceedsBytes(given, STORED_BYTES_MAX)) return toStepError(given);
    const { isFinal: _isFinal, retryAfterMs: _retryAfterMs, ...stored } = copyJson("error", given as StepError);
    return isStored(stored)
      ? { name: "Error", ...(stored as StoredError), ...retryHintsOf(given) }
      : toStepError(given);
  } catch {
    return toStepError(given);
  }
}

const isText = (value: unknown): boolean => typeof value === "string" && value !== "" && value.isWellFormed();

const FIELDS = new Map<string, (value: unknown) => boolean>([
  ["name", isText],
  ["message", (message) => message === "" || isText(message)],
  ["code", isText],
  ["stack", isText],
  ["details", () => true],
  ["cause", isStored],
  ["errors", (errors) => Array.isArray(errors) && errors.every(isStored)],
]);

function isStored(value: unknown): boolean {
  if (propertyOf(value, "message") === undefined) return false;
  return Object.entries(value as object).every(([field, each]) => FIELDS.get(field)?.(each) === true);
}
