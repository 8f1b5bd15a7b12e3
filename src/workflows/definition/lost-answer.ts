/**
 * Finds the signs of a lost answer that a stored error does not keep: the error's class and its HTTP status. Without
 * them, a timeout of Stripe's client, whose errors are all named `Error`, would be stored like a declined card.
 */
import { namesLostAnswer } from "../../../machines/workflows/attempt-errors.js";
import { codeOf, propertyOf } from "../../base/mishaps.js";

/** A gateway has passed the request on, and has got no answer. */
const GATEWAY_STATUSES: ReadonlySet<number> = new Set([502, 504, 524]);
const ERRORS_MAX = 64;

/** Returns the first sign in a thrown value, its causes or its parts, such as `status 504`. Never throws. */
export function signOfLostAnswer(thrown: unknown): string | undefined {
  const errors = new Set([thrown]);
  for (const error of errors) {
    const sign = ownSignOf(error);
    if (sign !== undefined) return sign;
    if (errors.size < ERRORS_MAX) for (const inner of innerErrorsOf(error)) errors.add(inner);
  }
  return undefined;
}

function ownSignOf(error: unknown): string | undefined {
  const status = statusOf(error) ?? statusOf(propertyOf(error, "response"));
  if (status !== undefined) {
    // The server has accepted the request, and the client could not read the rest of the answer.
    const isCutOff = status < 300 && codeOf(error).startsWith("ERR_");
    if (isCutOff || GATEWAY_STATUSES.has(status)) return `status ${status}`;
  }
  // `type` has the class of Stripe's errors also in a minified program.
  const type = propertyOf(error, "type");
  // Stripe's client drops the status of an answer that is not JSON, such as a gateway's error page.
  if (type === "StripeAPIError" && status === undefined) return type;
  const names = [propertyOf(propertyOf(error, "constructor"), "name"), type];
  return names.find(
    (name): name is string => typeof name === "string" && /^\w{1,100}$/.test(name) && namesLostAnswer(name),
  );
}

function statusOf(holder: unknown): number | undefined {
  const fields = [
    propertyOf(holder, "status"),
    propertyOf(holder, "statusCode"),
    propertyOf(propertyOf(holder, "$metadata"), "httpStatusCode"),
  ];
  return fields.find((field): field is number => typeof field === "number" && field >= 200);
}

function innerErrorsOf(error: unknown): readonly unknown[] {
  const parts = propertyOf(error, "errors");
  try {
    return [propertyOf(error, "cause"), ...(Array.isArray(parts) ? (parts as unknown[]).slice(0, ERRORS_MAX) : [])];
  } catch {
    // A proxy may throw.
    return [];
  }
}
