/** Chooses the way of a message for an actor that is not committed with a durable actor's step. */
import type { AnyEventObject } from "xstate";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { machineProbes } from "../../machine-nodes/machine-probes.js";
import { copyOfEvent } from "../../machine-nodes/events/event-copy.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { notePassedOn, surroundingsOf } from "../../statechart/host.js";
import { requireHost } from "../../statechart/logic.js";
import { actorNameOf } from "../../statechart/sender-claims.js";
import { routerOf } from "../cluster/actors.js";
import { actorOperation } from "../directory/protocol.js";
import { declaredKind, durableKindNames } from "../kind/declared-kinds.js";
import {
  denialOf,
  type LiveSender,
  type LiveWay,
  type Messenger,
  type OutgoingMessage,
  replicaMessengerOf,
} from "../kind/messenger.js";
import { checkEvent, checkId } from "../shard/checks.js";
import { type LiveMessage, liveOutboxOf } from "./live-outbox.js";
import { liveSenders } from "./live-senders.js";
import { SEND } from "./messages.js";
import { ownOutboxOf } from "./outbox.js";
import { proxyOf } from "../../node-api/proxy.js";

/** A name means a live kind only if no durable kind has it. */
export function liveSenderNamed(name: string): LiveSender | undefined {
  return durableKindNames.has(name) ? undefined : liveSenders.byName.get(name);
}

/** @throws WrongStateError; InvalidOptionError, ActorError for what is no id or no event */
export function post(
  system: object,
  message: OutgoingMessage,
  live: LiveSender | undefined,
  { mayBeDurable }: { readonly mayBeDurable: boolean },
): void {
  const host = requireHost(system, "sendToActor") as Endpoint;
  const { kind, id, event } = message;
  checkId(id);
  checkEvent(kind, id, event);
  notePassedOn(system, event);
  const probe = surroundingsOf(system).machineHost?.probe;
  if (probe !== undefined) return probe.sentToActor(`${kind}/${id}`, event, message.create);
  const isTested = machineProbes.has(runtimeOf(host).core.options.transport);
  if (isTested) return;
  const sender = actorNameOf(system) ?? host.path;
  if (live !== undefined) return postToLive(host, { kind, id, event, sender }, live, { mayBeDurable });
  const needsDurable = (message.create ?? message.idempotencyKey) !== undefined;
  if (needsDurable || declaredKind(kind) !== undefined || knowsDurableHost(host, kind))
    return postToDurable(host, { ...message, sender });
  postToUnknownKind(host, { kind, id, event: copyOfEvent(event), sender }, { mayBeDurable });
}

/** Asks the node whose outbox `postToDurable` would use. */
function knowsDurableHost(host: Endpoint, kind: string): boolean {
  const via = replicaMessengerOf(host)?.node ?? proxyOf(coreOf(host)) ?? host;
  return routerOf(via, kind).shards > 0;
}

/** The message may wait until the root has said what the name means, so its event must be a copy. */
function postToUnknownKind(
  host: Endpoint,
  own: LiveMessage,
  { mayBeDurable }: { readonly mayBeDurable: boolean },
): void {
  const { kind, id } = own;
  const asLive: LiveWay = {
    loadSender: async () => (await import("./checked-kind.js")).senderByName(kind),
    send: (liveSender) => postToLive(host, own, liveSender, { mayBeDurable }),
    hold: (answered) => liveOutboxOf(replicaMessengerOf(host)?.node ?? host).expect(`${kind}/${id}`, answered),
  };
  postToDurable(host, { ...own, asLive });
}

function postToLive(
  host: Endpoint,
  message: LiveMessage,
  live: LiveSender,
  { mayBeDurable }: { readonly mayBeDurable: boolean },
): void {
  const asDurable = (copy: AnyEventObject): void => postToDurable(host, { ...message, event: copy });
  const via = replicaMessengerOf(host)?.node ?? host;
  const denial = denialOf(host, via, SEND);
  // A name may yet turn out to mean a durable kind, so a denied event is dropped only when its turn comes.
  const send: LiveSender = denial === null ? live : () => Promise.reject(denial);
  liveOutboxOf(via).send(message, send, mayBeDurable ? asDurable : undefined);
}

/** A replica or a proxy keeps the message, which must outlive a child that sends it in its last step. */
export function postToDurable(host: Endpoint, message: OutgoingMessage): void {
  const replica = replicaMessengerOf(host);
  const proxy = proxyOf(coreOf(host));
  if (replica !== undefined) postAsReplica(host, replica, message);
  else if (!proxy) void ownOutboxOf(host).send(message);
  else void ownOutboxOf(proxy).send(message, host);
}

function postAsReplica(host: Endpoint, replica: Messenger, message: OutgoingMessage): void {
  const denial = denialOf(host, replica.node, actorOperation(message.kind, "send"));
  if (denial === null) replica.send(message);
  else replica.giveUp(message, denial);
}
