/**
 * Finds the unknown events within one node or actor: those of `raise`, and those between a machine and the machines that
 * it invokes or spawns. They pass through no outbox, so the runtime does not judge them.
 */
import type { AnyStateMachine, AnyStateNode, InspectionEvent } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { isUnknownEvent } from "../../machine-nodes/events/unknown-events.js";
import { isMachine, withDescendants } from "../../statechart/describe.js";

/** Each end is an actor of XState. */
export interface InnerEvent {
  readonly from: unknown;
  readonly type: string;
  readonly to: unknown;
  readonly receiver: AnyStateMachine;
}

/** Returns the event that XState reports here if no state of its receiver handles it, or else none. */
export function misspeltEventIn(inspected: InspectionEvent): readonly InnerEvent[] {
  const to = inspected.actorRef;
  if (inspected.type === "@xstate.event") return ifUnknown(inspected.sourceRef, inspected.event, to);
  if (inspected.type !== "@xstate.action" || inspected.action.type !== "xstate.raise") return [];
  return ifUnknown(to, propertyOf(inspected.action.params, "event"), to);
}

function ifUnknown(from: unknown, event: unknown, to: unknown): readonly InnerEvent[] {
  const type = propertyOf(event, "type");
  if (typeof type !== "string" || type.startsWith("xstate.") || !isMachine(propertyOf(from, "logic"))) return [];
  const receiver = propertyOf(to, "logic");
  if (!isMachine(receiver) || !isUnknownEvent(receiver, type)) return [];
  const isWakeUp = from === to && withDescendants(receiver.root).some(mayRestWithAlways);
  return isWakeUp ? [] : [{ from, type, to, receiver }];
}

/** XState tries such an `always` again with every event, so a machine may raise one for that alone. */
function mayRestWithAlways({ always = [] }: AnyStateNode): boolean {
  return always.length > 0 && always.every(({ guard, target }) => guard !== undefined || target === undefined);
}
