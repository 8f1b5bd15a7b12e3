/** The errors with which a node's machine answers its callers. */
import type { MachineErrorCode } from "../../base/errors.js";
import { isThrownData, textOf } from "../../base/mishaps.js";
import { redactedStart } from "../../base/secrets.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { toStoredError } from "../../statechart/stored-error.js";
import { HandlerError } from "../../tree/node/options/handler-error.js";
import type { EncodedView, Unsendable } from "./sendable-views.js";

const REMEDY = "select what callers see with machineOptions.publicContext";

/** An error that `machineAt` turns into a `MachineError`. */
export function machineFailure(code: MachineErrorCode, problem: string): HandlerError {
  return new HandlerError(code, { message: problem, details: sendableText(problem) });
}

/** The failure of a call whose event has crashed the machine. The data of a thrown object reaches the caller in `details`. */
export function crashFailure(eventType: string, thrown: unknown): HandlerError {
  const problem = `it crashed on the event ${eventType}: ${redactedStart(textOf(thrown))}`;
  if (!isThrownData(thrown)) return machineFailure("MACHINE_CRASHED", problem);
  const details = { problem: sendableText(problem), thrown: toStoredError(thrown).details };
  return new HandlerError("MACHINE_CRASHED", { message: problem, details });
}

/** The failure of a call whose event would have made the view unsendable. */
export function rejectionFailure(eventType: string, { problem, isTooLarge }: Unsendable): HandlerError {
  return machineFailure(
    isTooLarge ? "ACTOR_TOO_LARGE" : "ACTOR_NOT_STORABLE",
    `the event ${eventType} was rejected, because the view after it cannot be sent (${problem}); ${REMEDY}`,
  );
}

/** `note` begins the error's message. @throws HandlerError MACHINE_VIEW_NOT_SENDABLE */
export function sendableBytes(view: EncodedView, note = ""): Uint8Array {
  if (view instanceof Uint8Array) return view;
  throw machineFailure("MACHINE_VIEW_NOT_SENDABLE", `${note}its view cannot be sent (${view.problem}); ${REMEDY}`);
}
