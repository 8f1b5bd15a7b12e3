/** A target for XState's `sendTo` that is no actor, but hands each event to a function. */
import type { AnyActorRef, AnyEventObject } from "xstate";

class Port {
  readonly id: string;
  readonly sessionId: string;
  readonly send: (event: AnyEventObject) => void;

  constructor(id: string, send: (event: AnyEventObject) => void) {
    this.id = this.sessionId = id;
    this.send = send;
  }

  // oxlint-disable-next-line no-underscore-dangle -- XState's name
  _send(event: AnyEventObject): void {
    this.send(event);
  }
}

export function portOf(id: string, send: (event: AnyEventObject) => void): AnyActorRef {
  return new Port(id, send) as unknown as AnyActorRef;
}

export function isPort(actor: object): boolean {
  return actor instanceof Port;
}
