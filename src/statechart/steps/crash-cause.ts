/** The step in which a machine has crashed. */
import type { AnyActorRef, AnyEventObject, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import type { OriginalData } from "./original-data.js";
import type { Sender } from "./step-marks.js";

export interface FailedStep {
  /** As in a `CrashReport`. */
  readonly thrownBy: "step" | "action" | "actor" | "other";
  /** Null for a crash at the start. */
  readonly before: AnyMachineSnapshot | null;
  readonly event: AnyEventObject;
  /** When the step was taken, in milliseconds since 1970. */
  readonly atMs: number;
  /** The type of the action that has thrown. Like the next field, it is known only if the node makes crash reports. */
  readonly action?: string | undefined;
  readonly original?: OriginalData | undefined;
}

/** The failed step of an invoked or spawned machine. */
export interface InnerStep extends FailedStep {
  readonly actor: AnyActorRef;
  readonly machine: AnyStateMachine;
}

export interface CrashCause extends FailedStep {
  /** Who sent the event, if that is known. */
  readonly sender?: Sender | null;
  /** What `eventTimeMs` returned in the step of a durable actor, if its event has a time of its own. */
  readonly eventMs?: number | undefined;
  /** An async action of that step has rejected, perhaps many steps later. */
  readonly isLate: boolean;
  /** The machines whose error has reached this one, outermost first. */
  readonly inner?: readonly InnerStep[];
  /** Each `systemId` that was in use. */
  readonly systemIds?: readonly string[];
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
