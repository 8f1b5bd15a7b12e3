/** What `sendToNode` and `sendToActor` share. It imports no code of a node, which `fractal-tree/actors` would then load. */
import type { AnyActorRef, AnyEventObject } from "xstate";
import { WrongStateError } from "../../../../base/errors.js";
import { surroundingsOf } from "../../../statechart/host.js";
import { portOf } from "../../../statechart/port.js";
import type { Node } from "../../node.js";
import { copyOfEvent } from "./event-copy.js";

/** Returns the node that runs a sending machine. @throws WrongStateError */
export function senderHost(action: string, system: object): Node {
  const { node } = surroundingsOf(system);
  if (node !== undefined) return node as Node;
  const remedy = "elsewhere, replace it with machine.provide({ actions })";
  throw new WrongStateError(`${action} needs a node's machine, a live actor or a durable actor; ${remedy}`);
}

/** Returns a target for XState's `sendTo`, whose events leave the actor system: in a durable actor after the commit. */
export function outwardPort(system: object, to: string, deliver: (event: AnyEventObject) => void): AnyActorRef {
  return portOf(to, (event) => {
    const { gate } = surroundingsOf(system);
    if (gate === undefined) return deliver(event);
    const copy = copyOfEvent(event);
    gate.pass(() => deliver(copy), to, copy);
  });
}
