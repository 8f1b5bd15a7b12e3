/**
 * Finds the misspelt events within one node or actor: those of `raise`, and those between a machine and the machines that
 * it invokes or spawns. They pass through no outbox, so the runtime does not judge them.
 */
import type { AnyStateMachine, InspectionEvent } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { isUnknownEvent } from "../../tree/node/machine/events/unknown-events.js";
import { isMachine } from "../../tree/statechart/describe.js";
import { judgeUnknownEvent } from "../../tree/statechart/misspelt-events.js";

/** Each end is an actor of XState. */
export interface InnerEvent {
  readonly from: unknown;
  readonly type: string;
  readonly to: unknown;
  readonly receiver: AnyStateMachine;
}

/** Returns the misspelt event that XState reports here, or none. */
export function misspeltEventIn(inspected: InspectionEvent): readonly InnerEvent[] {
  const to = inspected.actorRef;
  if (inspected.type === "@xstate.event") return ifMisspelt(inspected.sourceRef, inspected.event, to);
  if (inspected.type !== "@xstate.action" || inspected.action.type !== "xstate.raise") return [];
  return ifMisspelt(to, propertyOf(inspected.action.params, "event"), to);
}

function ifMisspelt(from: unknown, event: unknown, to: unknown): readonly InnerEvent[] {
  const type = propertyOf(event, "type");
  if (typeof type !== "string" || type.startsWith("xstate.") || !isMachine(propertyOf(from, "logic"))) return [];
  const receiver = propertyOf(to, "logic");
  if (!isMachine(receiver) || !isUnknownEvent(receiver, type)) return [];
  return judgeUnknownEvent(receiver, type).isMisspelt ? [{ from, type, to, receiver }] : [];
}
