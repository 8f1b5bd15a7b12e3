/** Remembers whose events for live actors a node has in flight, so that a durable sender does not move ahead of them. */
import type { NodeCore } from "../../tree/node/core/core.js";

/** For each node, the sender of each event that is on its way to a live actor. */
const inFlight = new WeakMap<NodeCore, Map<Promise<unknown>, string>>();

/** `settled` must not reject. */
export function followEventToLiveActor(core: NodeCore, sender: string, settled: Promise<unknown>): void {
  const senders = inFlight.get(core) ?? new Map<Promise<unknown>, string>();
  inFlight.set(core, senders.set(settled, sender));
  void settled.then(() => senders.delete(settled));
}

/** The machines whose events for live actors the node has yet to deliver. */
export function sendersToLiveActors(core: NodeCore): readonly string[] {
  return [...(inFlight.get(core)?.values() ?? [])];
}
