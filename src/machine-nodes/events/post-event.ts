/** Gives an event for another node to the outbox of the machine that sends it. */
import type { AnyEventObject } from "xstate";
import { surroundingsOf } from "../../statechart/host.js";
import { requireHost } from "../../statechart/logic.js";
import { actorNameOf } from "../../statechart/sender-claims.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import type { Projections } from "../projections.js";
import { Outbox } from "./outbox.js";

/** `timeoutMs` is that of the event's ask. @throws WrongStateError outside a node */
export function postEvent(system: object, path: string, event: AnyEventObject, timeoutMs?: number): void {
  const { machineHost } = surroundingsOf(system);
  if (machineHost !== undefined) return machineHost.post(path, event, timeoutMs);
  const runtime = runtimeOf(requireHost(system, "sendToNode") as Endpoint);
  const ofNode = runtime.core.machine as { readonly projections: Projections | null } | null;
  Outbox.ofActors(runtime, ofNode?.projections ?? null).postForActor(path, event, actorNameOf(system), timeoutMs);
}
