/** What callers are told of an error that a handler threw, besides its message. */
import { type HandlerFailure, NOTHING_TOLD } from "../../calls/call.js";
import { type CommandErrorCode, FractalTreeError, PayloadTooLargeError } from "../../../base/errors.js";
import { type Complain, printedDataOf, propertyOf } from "../../../base/mishaps.js";
import { encodeKept, UNDEFINED_PAYLOAD } from "../../protocol/payloads/payload.js";

/** What kept a call from being taken, and passes. */
const PASSING: ReadonlySet<unknown> = new Set<CommandErrorCode>(["UNAVAILABLE", "OVERLOADED", "DRAINING", "NOT_READY"]);

/** Errors behind each other that are looked at for a code. */
const CAUSES_MAX = 8;

/** Before codes of this package's own errors: a handler's contract may declare `UNAVAILABLE` and mean something else. */
const RUNTIME = "ft.";

/**
 * The code that the user gave it, or else what caused it, and the details of the same error. A handler that passes on the error
 * of a call of its own passes on what the handler told that failed first: where that one runs is nothing that callers know.
 * If none told anything, as the call was not taken, the code is `ft.UNAVAILABLE`, or another one of ours.
 *
 * `complain` gets why the details, of at most `maxBytes`, are left out.
 */
export function toldBy(thrown: unknown, maxBytes: number, complain: Complain): HandlerFailure {
  let at = thrown;
  for (let depth = 0; depth < CAUSES_MAX && typeof at === "object" && at !== null; depth++) {
    const code = codeIn(at);
    if (typeof code === "string" || typeof code === "number") return told(String(code), at, maxBytes, complain);
    at = propertyOf(at, "cause");
  }
  // The message has only the shape of a thrown array, or of an object that prints itself.
  const details = printedDataOf(thrown);
  return details === null ? NOTHING_TOLD : { ...NOTHING_TOLD, details: detailsOf({ details }, maxBytes, complain) };
}

function codeIn(error: object): unknown {
  const code = propertyOf(error, "code");
  if (code === "HANDLER_FAILED") return propertyOf(error, "handlerCode");
  return isOurs(error) ? `${RUNTIME}${String(code)}` : code;
}

function isOurs(error: object): boolean {
  try {
    return error instanceof FractalTreeError;
  } catch {
    return false; // It throws when it is looked at.
  }
}

/** Errors of others may have details, too, which are nobody's business: those that are meant for callers tell `retryable`. */
function told(handlerCode: string, error: object, maxBytes: number, complain: Complain): HandlerFailure {
  const retryable = propertyOf(error, "retryable");
  if (typeof retryable !== "boolean") return { ...NOTHING_TOLD, handlerCode };
  return { handlerCode, retryable: retryable || isUnserved(error), details: detailsOf(error, maxBytes, complain) };
}

/** The error of a call that nobody could take just then: nothing has begun. */
function isUnserved(error: object): boolean {
  return propertyOf(error, "status") === "notStarted" && PASSING.has(propertyOf(error, "code"));
}

function detailsOf(error: object, maxBytes: number, complain: Complain): Uint8Array {
  try {
    const details = encodeKept(propertyOf(error, "details"), "details");
    if (details.length <= maxBytes) return details;
    complain(new PayloadTooLargeError(details.length, maxBytes));
  } catch (error_) {
    complain(error_);
  }
  return UNDEFINED_PAYLOAD;
}
