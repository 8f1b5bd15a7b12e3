/** The step in which a machine has crashed. */
import type { AnyEventObject, AnyMachineSnapshot } from "xstate";
import type { Sender } from "./step-marks.js";

export interface CrashCause {
  /** As in a `CrashReport`. */
  readonly thrownBy: "step" | "action" | "actor" | "other";
  /** Who sent the event, if that is known. */
  readonly sender?: Sender | null;
  /** Null for a crash at the start. */
  readonly before: AnyMachineSnapshot | null;
  readonly event: AnyEventObject;
  /** When the step was taken, in milliseconds since 1970. */
  readonly atMs: number;
  /** What `eventTimeMs` returned in the step of a durable actor, if its event has a time of its own. */
  readonly eventMs?: number | undefined;
  /** An async action of that step has rejected, perhaps many steps later. */
  readonly isLate: boolean;
}

/** The type of the step in which an async action has rejected. No event arrives then, and none may be listed again. */
export const ACTION_FAILED = "xstate.error.action";

/** The event under which a step is listed. */
export function listedEventOf(step: { readonly event: AnyEventObject; readonly cause?: CrashCause }): AnyEventObject {
  return step.cause?.isLate === true ? { type: ACTION_FAILED } : step.event;
}

/** Whether an action is a `sendTo`, `sendParent` or `sendToNode` whose event is null or undefined. */
export function sendsNoEvent(actionType: string, params: unknown): boolean {
  if (actionType !== "xstate.sendTo") return false;
  const { event } = params as { readonly event?: unknown };
  return event === undefined || event === null;
}
