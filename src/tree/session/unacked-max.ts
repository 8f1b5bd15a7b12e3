/** How many unacknowledged messages a session may have on its link. Later messages wait at the sender. */
import type { Transport } from "../transport/transport.js";

export const UNACKED_MAX = 65_536;

const byTransport = new WeakMap<Transport, number>();

export function unackedMaxOf(transport: Transport): number {
  return byTransport.get(transport) ?? UNACKED_MAX;
}

/** Lets a simulation reach the bound with a few calls. */
export function setUnackedMax(transport: Transport, messages: number): void {
  byTransport.set(transport, messages);
}
