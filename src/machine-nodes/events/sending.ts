/** What `sendToNode` and `sendToActor` share. It imports no code of a node, which `fractal-tree/actors` would then load. */
import type { AnyActorRef, AnyEventObject } from "xstate";
import { notePassedOn, surroundingsOf } from "../../statechart/host.js";
import { portOf } from "../../statechart/port.js";
import { copyOfEvent } from "./event-copy.js";
import { codeOf, propertyOf } from "../../base/mishaps.js";

/** Returns a target for XState's `sendTo`, whose events leave the actor system: in a durable actor after the commit. */
export function outwardPort(system: object, to: string, deliver: (event: AnyEventObject) => void): AnyActorRef {
  return portOf(to, (event) => {
    const { gate } = surroundingsOf(system);
    notePassedOn(system, event);
    if (gate === undefined) return deliver(event);
    const copy = copyOfEvent(event);
    gate.pass(() => deliver(copy), to, copy);
  });
}

/** Whether an actor has taken the event of a `send` that failed, because only its view could not be returned. */
export function isOnlyOfView(error: unknown): boolean {
  const isOfView = codeOf(error) === "ACTOR_NOT_STORABLE" || codeOf(error) === "ACTOR_TOO_LARGE";
  return isOfView && propertyOf(error, "outcome") === "unknown";
}
