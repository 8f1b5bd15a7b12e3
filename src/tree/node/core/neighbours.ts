/**
 * _Neighbours_ are the nodes that share one transport. A wide parent sends their acknowledgements in one frame to one of
 * them, which passes them on. A broadcast would bring the acknowledgements of all children to every connection.
 */
import type { Transport } from "../../transport/transport.js";
import type { NodeCore } from "./core.js";

export interface Neighbour {
  readonly parentBoot: string;
  takeAck(seq: number): void;
}

export class Neighbours {
  /** Names the transport in announcements. It is the boot id of the first node that announced itself there. */
  readonly connection: string;
  readonly #bySession = new Map<string, Neighbour>();

  constructor(connection: string) {
    this.connection = connection;
  }

  add(session: string, neighbour: Neighbour): void {
    this.#bySession.set(session, neighbour);
  }

  delete(session: string, neighbour: Neighbour): void {
    if (this.#bySession.get(session) === neighbour) this.#bySession.delete(session);
  }

  /** A parent acknowledges only for its own children. */
  passOn(parentBoot: string, acks: readonly (string | number)[]): void {
    for (let at = 0; at < acks.length; at += 2) {
      const neighbour = this.#bySession.get(acks[at] as string);
      if (neighbour?.parentBoot === parentBoot) neighbour.takeAck(acks[at + 1] as number);
    }
  }
}

const byTransport = new WeakMap<Transport, Neighbours>();

export function neighboursOf({ options: { transport }, boot }: NodeCore): Neighbours {
  const neighbours = byTransport.get(transport) ?? new Neighbours(boot);
  byTransport.set(transport, neighbours);
  return neighbours;
}
