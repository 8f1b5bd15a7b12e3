/** What `sendToNode` and `sendToActor` share. It imports no code of a node, which `fractal-tree/actors` would then load. */
import type { AnyActorRef, AnyEventObject } from "xstate";
import { surroundingsOf } from "../../../statechart/host.js";
import { portOf } from "../../../statechart/port.js";
import { copyOfEvent } from "./event-copy.js";

/** Returns a target for XState's `sendTo`, whose events leave the actor system: in a durable actor after the commit. */
export function outwardPort(system: object, to: string, deliver: (event: AnyEventObject) => void): AnyActorRef {
  return portOf(to, (event) => {
    const { gate } = surroundingsOf(system);
    if (gate === undefined) return deliver(event);
    const copy = copyOfEvent(event);
    gate.pass(() => deliver(copy), to, copy);
  });
}
