/**
 * XState does not check what an actor sends or delays, so a callback can pass on a frame such as `null`. Its receiver then
 * fails, and all code that reads `event.type` in the failure's path would fail too.
 *
 * Such a value is therefore replaced by a _stand-in_: an event with a reserved type, at which its receiver throws.
 */
import type { AnyActor, AnyActorRef, AnyEventObject } from "xstate";
import { shapeOf } from "../../../machines/state/value-shape.js";
import { propertyOf } from "../../base/mishaps.js";
import { UNTYPED_EVENT } from "../../tree/protocol/machine-events.js";
import { isMachine } from "../describe.js";

export type Relay = (source: AnyActorRef | undefined, target: AnyActorRef, event: AnyEventObject) => void;

const RELAY = Symbol("XState's relay");

export function hasType(event: unknown): event is AnyEventObject {
  return typeof propertyOf(event, "type") === "string";
}

/** Returns the event, or a stand-in if it has no type. */
export function withType(event: unknown): AnyEventObject {
  return hasType(event) ? event : { type: UNTYPED_EVENT, shape: shapeOf(event) };
}

/** Call it before an actor takes an event. @throws TypeError for a stand-in */
export function rejectStandIn(event: AnyEventObject): void {
  if (event.type === UNTYPED_EVENT) throw untypedError(event);
}

/** Names the shape of a value that is no event, or of the one that a stand-in has replaced. */
export function untypedError(event: unknown): TypeError {
  const shape = String(withType(event)["shape"]);
  return new TypeError(`an event must be an object with a type, such as { type: "start" }, but this one was ${shape}`);
}

/** Gives stand-ins to the actors of this system and to its inspectors. */
export function guardRelayOf(system: AnyActor["system"]): void {
  Object.assign(system, { [RELAY]: Reflect.get(system, "_relay") as Relay, _relay: relayWithType });
}

/** All systems share it, because a replica may run tens of thousands. */
function relayWithType(this: { [RELAY]: Relay }, ...[source, target, event]: Parameters<Relay>): void {
  this[RELAY](source, target, hasType(event) || canTake(target, event) ? event : withType(event));
}

/** As in XState, other logic than a machine takes any value but null and undefined. */
function canTake(target: AnyActorRef, event: unknown): boolean {
  return event !== null && event !== undefined && !isMachine(propertyOf(target, "logic"));
}
