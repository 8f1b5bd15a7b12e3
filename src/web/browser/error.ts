import { brandClasses } from "../../base/brand.js";
import type { GatewayErrorCode } from "./wire.js";

/** The codes of the gateway, and those of failures in the client itself. */
export type ActorClientErrorCode =
  | GatewayErrorCode
  | "INVALID_OPTION"
  | "NETWORK"
  | "BAD_RESPONSE"
  | "QUEUE_FULL"
  | "TIMED_OUT"
  | "CLOSED";

/** Why an event, an actor or the connection has failed. Match on `code`. */
export class ActorClientError extends Error {
  override readonly name = "ActorClientError";
  readonly code: ActorClientErrorCode;
  /** For an event, `unknown` means that an attempt got no answer, so the event may have been applied. */
  outcome: "notStarted" | "unknown" = "notStarted";
  /** The gateway's limit that was exceeded, if that is the cause. */
  readonly limit: number | undefined;

  constructor(details: { readonly code: ActorClientErrorCode; readonly message: string; readonly limit?: number }) {
    super(details.message);
    this.code = details.code;
    this.limit = details.limit;
  }
}

brandClasses({ ActorClientError });

export function failure(code: ActorClientErrorCode, message: string): ActorClientError {
  return new ActorClientError({ code, message });
}

/** Whatever else is thrown comes from `fetch`, from the response's body or from the user's `headers`. */
export function toFailure(thrown: unknown): ActorClientError {
  if (thrown instanceof ActorClientError) return thrown;
  return Object.assign(failure("NETWORK", "the gateway cannot be reached"), { cause: thrown });
}

export const TRANSIENT_CODES = ["NETWORK", "UNAVAILABLE", "RATE_LIMITED", "REQUEST_TIMEOUT"];

/** Whether the same request is expected to succeed later. */
export function isTransient({ code }: ActorClientError): boolean {
  return TRANSIENT_CODES.includes(code);
}

/** Calls a user's listener. What it throws is logged, and disturbs neither the client nor other listeners. */
export function guarded(call: () => unknown): void {
  try {
    call();
  } catch (thrown) {
    log(thrown);
  }
}

export function log(error: unknown): void {
  // oxlint-disable-next-line no-console -- a browser has no other log
  console.error(error);
}
