/** Copies an event as it is sent, so that later changes of the sender's object do not reach the receiver. */
import type { AnyEventObject } from "xstate";
import { copyIfSmall } from "../../protocol/payload-copy.js";
import { decodePayload, encodeKept } from "../../protocol/payload.js";
import { withPlainErrors } from "../../statechart/plain-context.js";

/** An event of plain JSON up to this size is copied without being encoded, and counts as this size. */
export const SMALL_EVENT_BYTES = 512;

/** An event that cannot be sent stays as it is, and its delivery reports why. */
export function copyOfEvent(event: AnyEventObject): AnyEventObject {
  try {
    return copyIfSmall(event, SMALL_EVENT_BYTES) ?? (decodePayload(encodeEvent(event), "event") as AnyEventObject);
  } catch {
    return event;
  }
}

/** Most events hold no error, and are not searched for one. @throws UnsupportedPayloadError */
export function encodeEvent(event: AnyEventObject): Uint8Array {
  try {
    return encodeKept(event, "event");
  } catch {
    return encodeKept(withPlainErrors(event), "event");
  }
}
