/** Copies an event as it is sent, so that later changes of the sender's object do not reach the receiver. */
import type { AnyEventObject } from "xstate";
import { copyIfSmall } from "../../../protocol/payload-copy.js";
import { decodePayload, encodeKept } from "../../../protocol/payload.js";
import { withPlainErrors } from "../../../statechart/plain-context.js";
import type { NodeCore } from "../../core/core.js";

/** An event of plain JSON up to this size is copied without being encoded, and counts as this size. */
const SMALL_EVENT_BYTES = 512;

/** An event that cannot be sent stays as it is, and its delivery reports why. */
export function copyOfEvent(event: AnyEventObject): AnyEventObject {
  try {
    return measuredCopyOf(event).event;
  } catch {
    return event;
  }
}

/** Returns a copy and its size. @throws if the event cannot be encoded, or does not fit into a message of `sender` */
export function measuredCopyOf(given: AnyEventObject, sender?: NodeCore): { event: AnyEventObject; bytes: number } {
  const small = copyIfSmall(given, SMALL_EVENT_BYTES, true);
  if (small !== undefined) return { event: small, bytes: SMALL_EVENT_BYTES };
  const encoded = encodeEvent(given);
  sender?.fitting(encoded);
  return { event: decodePayload(encoded, "event") as AnyEventObject, bytes: encoded.length };
}

/** Most events hold no error, and are not searched for one. @throws UnsupportedPayloadError */
function encodeEvent(event: AnyEventObject): Uint8Array {
  try {
    return encodeKept(event, "event");
  } catch {
    return encodeKept(withPlainErrors(event), "event");
  }
}
