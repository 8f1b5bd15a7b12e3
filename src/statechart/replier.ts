/** Tells a machine's step who has ended its ask. XState passes on only the event, in the same call stack. */
import type { AnyEventObject } from "xstate";
import type { Sender } from "./steps/step-marks.js";

let current: { readonly actorId: string; readonly sender: Sender | null } | null = null;

/** `deliver` gives a reply to the ask whose actor has this id. */
export function asReplier(actorId: string, sender: Sender | null, deliver: () => void): void {
  current = { actorId, sender };
  try {
    deliver();
  } finally {
    current = null;
  }
}

/** Returns null unless the event is the end of the ask that is being given its reply. */
export function replierOf(event: AnyEventObject): Sender | null {
  return current !== null && event["actorId"] === current.actorId ? current.sender : null;
}
