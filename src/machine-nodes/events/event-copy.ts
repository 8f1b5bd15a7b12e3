/** Copies an event as it is sent, so that later changes of the sender's object do not reach the receiver. */
import type { AnyEventObject } from "xstate";
import { copyIfSmall } from "../../tree/protocol/payloads/payload-copy.js";
import { decodePayload, encodeKept } from "../../tree/protocol/payloads/payload.js";
import { withPlainErrors } from "../../statechart/plain-context.js";
import type { NodeCore } from "../../tree/node/core/core.js";

/** An event of plain JSON up to this size is copied without being encoded, and counts as this size. */
const SMALL_EVENT_BYTES = 512;

/** A copy of an event. A large one waits encoded, because its objects can take sixty times as much memory. */
type KeptEvent = AnyEventObject | Uint8Array;

function eventOf({ event }: { readonly event: KeptEvent }): AnyEventObject {
  return event instanceof Uint8Array ? (decodePayload(event, "event") as AnyEventObject) : event;
}

/** An event that cannot be sent stays as it is, and its delivery reports why. */
export function copyOfEvent(event: AnyEventObject): AnyEventObject {
  try {
    return strictCopyOf(event);
  } catch {
    return event;
  }
}

/** @throws if the event cannot be encoded, or does not fit into a message of `sender` */
export function strictCopyOf(event: AnyEventObject, sender?: NodeCore): AnyEventObject {
  return eventOf(measuredCopyOf(event, sender));
}

/** Returns a copy and its size. @throws if the event cannot be encoded, or does not fit into a message of `sender` */
export function measuredCopyOf(given: AnyEventObject, sender?: NodeCore): { event: KeptEvent; bytes: number } {
  const small = copyIfSmall(given, SMALL_EVENT_BYTES, true);
  if (small !== undefined) return { event: small, bytes: SMALL_EVENT_BYTES };
  const encoded = encodeEvent(given);
  sender?.fitting(encoded);
  return { event: encoded, bytes: encoded.length };
}

/** Most events hold no error, and are not searched for one. @throws UnsupportedPayloadError */
function encodeEvent(event: AnyEventObject): Uint8Array {
  try {
    return encodeKept(event, "event");
  } catch {
    return encodeKept(withPlainErrors(event), "event");
  }
}
