/**
 * Tells from an attempt's error whether its effect may have happened. If all errors counted alike, a re-run would
 * either repeat a charge that timed out, or send a declined one under its old idempotency key and get the same answer.
 *
 * An error _leaves the outcome unknown_ if the answer was lost or could not be stored. A _verdict_ is a final answer
 * for the key, such as a declined card. Any other error changes nothing about what is known of earlier attempts.
 */
import type { StoredError } from "../state/stored-error.js";
import type { StepError } from "./retry.js";
import type { Step } from "./step.js";

const REJECTED_RESULT_CODES: ReadonlySet<string | undefined> = new Set([
  "INVALID_RESULT",
  "RESULT_TOO_LARGE",
  "RESULT_NOT_SENDABLE",
]);

const UNKNOWN_OUTCOME_CODES: ReadonlySet<string | undefined> = new Set([
  ...REJECTED_RESULT_CODES,
  "INTERRUPTED",
  "EXECUTOR_LOST",
  "EPIPE",
  "UND_ERR_SOCKET",
]);

/** These match a name or a code without its separators. A refused connection has sent nothing. */
const LOST_ANSWER =
  /abort|timed?out|deadlineexceeded|conn(?:reset|ection(?!s|refused))|prematureclose|^errnetwork$|^networkerror$/i;
/** An order or a subscription that was cancelled is an answer, so only these subjects count. */
const CANCELLED_REQUEST = /(?:^e?|^err|request|operation|call|stream)cancel(?:l?ed|lation)?(?:error|exception)?$/i;

/** Whether an error's name, class or code says that a request was given up, or that its connection broke. */
export function namesLostAnswer(name: unknown): boolean {
  if (typeof name !== "string") return false;
  const letters = name.replaceAll(/[\W_]/g, "");
  return LOST_ANSWER.test(letters) || CANCELLED_REQUEST.test(letters);
}

/** Whether the attempt did its work, and only its result was not accepted. */
export function isRejectedResult(error: StepError | undefined): boolean {
  return REJECTED_RESULT_CODES.has(error?.code);
}

/** Whether an attempt that failed with this error may have had its effect. */
export function leavesOutcomeUnknown(error: StoredError): boolean {
  return hasCause(error, ({ code, name }) => UNKNOWN_OUTCOME_CODES.has(code) || [code, name].some(namesLostAnswer));
}

/** Whether an error also settles the earlier attempts. */
export function isVerdict({ definition, vertex }: Step, error: StepError): boolean {
  // A child's error is that of only one of its steps.
  if (vertex.kind === "workflow") return false;
  if (vertex.kind === "task" && error.cause?.code === "INTERRUPTED") return false;
  // The key may be the id of that task or run, so the same key would find the same failure for ever.
  if (hasCause(error, ({ code }) => code === "TASK_FAILED" || code === "WORKFLOW_FAILED")) return true;
  if (leavesOutcomeUnknown(error)) return false;
  const { nonRetryable = [] } = definition.retry ?? {};
  return error.isFinal === true || nonRetryable.some((each) => each === error.name || each === error.code);
}

function hasCause(error: StoredError, matches: (error: StoredError) => boolean): boolean {
  const { cause, errors = [] } = error;
  return matches(error) || errors.concat(cause ?? []).some((inner) => hasCause(inner, matches));
}
