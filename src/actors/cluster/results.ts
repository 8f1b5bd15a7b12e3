/** Turns a shard's errors into data that can be sent. */
import type { ActorError, ActorErrorDetails } from "../../base/errors.js";

export function detailsOf({ code, kind, id, reason, outcome, failure }: ActorError): ActorErrorDetails {
  return { code, kind, id, reason, outcome, ...(failure !== undefined && { failure }) };
}
