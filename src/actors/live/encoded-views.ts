/** Encodes views for callers. Those in the actor's own replica get them this way too, so that a test shows what production does. */
import { UnsupportedPayloadError } from "../../base/errors.js";
import { propertyOf, textOf } from "../../base/mishaps.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { encodeKept } from "../../tree/protocol/payloads/payload.js";
import { eventOutcome } from "../../statechart/event-outcome.js";
import { encodePlainView } from "../../statechart/view-encoding.js";
import type { MachineView } from "../../statechart/view.js";
import type { LiveActor } from "./live-actor.js";
import { failed, liveError, type Result } from "./messages.js";

const REMEDY = "select what callers see with the option publicContext of liveKind";
/** What surrounds a view or an event in a message, or what an error takes there. */
const ENVELOPE_BYTES = 64;
const ERROR_BYTES = 8_192;

/** The most that one view or event may take. A message is closed once it has this much, so one more always fits. */
export function roomBytesOf(core: NodeCore): number {
  return Math.floor(core.maxBodyBytes() * 0.45);
}

export function bytesOf(result: Result | null): number {
  if (result === null) return ENVELOPE_BYTES;
  return "view" in result ? result.view.length + ENVELOPE_BYTES : ERROR_BYTES;
}

/** An error has the outcome `unknown`, because an event that led to the view has been applied. */
export function encodeView(actor: LiveActor, view: MachineView, bytesMax: number): Result {
  try {
    const bytes = encodePlainView(actor.publicView(view));
    if (bytes.length <= bytesMax) return { view: bytes };
    const reason = `its view takes ${bytes.length} bytes, and at most ${bytesMax} can be sent; ${REMEDY}`;
    return failed(liveError(actor, "ACTOR_TOO_LARGE", reason, "unknown"));
  } catch (error) {
    const reason = `its view cannot be sent (${textOf(error)}); ${REMEDY}`;
    return failed(liveError(actor, "ACTOR_NOT_STORABLE", reason, "unknown"));
  }
}

/** The answer to an operator's event. */
export function encodeOutcome(answer: MachineView): Result {
  return { view: encodePlainView(eventOutcome(answer, propertyOf(answer, "isHandled") !== false)) };
}

/** Returns a result that may wait for a watcher. Its bytes are a copy, which keeps no larger buffer alive. */
export function detachedResult(result: Result | null): Result | null {
  return result !== null && "view" in result ? { ...result, view: new Uint8Array(result.view) } : result;
}

/** Encodes what a caller has passed. @throws ActorError */
export function encodeArgument(
  subject: { readonly kind: string; readonly id: string | null },
  field: "event" | "meta",
  value: unknown,
  bytesMax: number,
): Uint8Array {
  try {
    const bytes = encodeKept(value, field);
    if (bytes.length <= bytesMax) return bytes;
    throw liveError(
      subject,
      "ACTOR_TOO_LARGE",
      `the ${field} takes ${bytes.length} bytes, and at most ${bytesMax} can be sent`,
    );
  } catch (error) {
    throw error instanceof UnsupportedPayloadError ? liveError(subject, "ACTOR_NOT_STORABLE", error.message) : error;
  }
}
