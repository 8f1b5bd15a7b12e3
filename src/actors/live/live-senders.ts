/**
 * How `sendToActor` reaches the live kinds that this process has declared. `liveKind` enters each kind here, so that a
 * program without live actors does not load their code.
 */
import type { Endpoint } from "../../node-api/node.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { MachineMessage } from "../kind/messenger.js";

export type LiveSender = (
  node: Endpoint,
  message: MachineMessage,
  options: { signal?: AbortSignal },
) => Promise<unknown>;

/** By the kind's name, of which the latest declaration counts, and by its settings. */
export const liveSenders = { byName: new Map<string, LiveSender>(), bySettings: new WeakMap<object, LiveSender>() };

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
