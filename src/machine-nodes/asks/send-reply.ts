/** Chooses the way of a machine's reply or refusal, so that it follows that machine's earlier events for the asker. */
import { textOf } from "../../base/mishaps.js";
import { rootOf } from "../../tree/protocol/path.js";
import { addressOf, type AskingActor, type Reply, type ReplyAddress, unsendable } from "../../tree/protocol/reply.js";
import { surroundingsOf } from "../../statechart/host.js";
import { requireHost } from "../../statechart/logic.js";
import { actorNameOf } from "../../statechart/sender-claims.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { actorCode } from "../../events/actor-routes.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { strictCopyOf } from "../events/event-copy.js";
import { postEvent } from "../events/post-event.js";
import { lossLog } from "../../events/event-node.js";

/** A `replyTo` comes from a caller, so a wrong one sends nothing and crashes nothing. */
export function sendReply(system: object, reply: Reply): void {
  const address = addressOf(reply.to);
  if (address === null) return reportWrongAddress(system, reply.to);
  const { gate, owed } = surroundingsOf(system);
  owed?.delete(reply.to);
  const isToNode = address.actor === undefined;
  // The outbox makes a copy of its own.
  if (isToNode && gate === undefined) return postEvent(system, address.path, reply);
  const copy = sendableCopyOf(system, address, reply);
  const isStored = address.path === "" && gate?.isStepping === true;
  const firstAsker = isStored ? gate.firstAskerOf?.(reply.to) : undefined;
  if (firstAsker !== undefined) sendReply(system, { ...copy, to: firstAsker });
  if (isStored) return gate.message?.({ ...address.actor, event: copy });
  const deliver = (): void => deliverCopy(system, address, copy);
  if (gate === undefined) deliver();
  else gate.pass(deliver, address.path, copy);
}

/** An empty `replyTo` means that no ask waits. The log does not show a wrong one, which may be any data of the user's. */
function reportWrongAddress(system: object, to: unknown): void {
  const { node, machineHost } = surroundingsOf(system);
  // A generated test may give a sample any string.
  if (machineHost?.probe !== undefined) return;
  if (to === null || to === undefined || to === "" || node === undefined) return;
  const why =
    "the first argument of reply must be the replyTo of an ask's event; to answer a node by its path, use sendToNode";
  const loss = { target: "an unknown asker", type: "a reply", count: 1, why, sender: actorNameOf(system) };
  lossLog.need(runtimeOf(node as Endpoint)).note(loss);
}

function deliverCopy(system: object, { path, actor }: ReplyAddress, reply: Reply): void {
  if (actor === undefined) return postEvent(system, path, reply);
  const probe = surroundingsOf(system).machineHost?.probe;
  if (probe !== undefined) return probe.sentToActor(`${actor.kind}/${actor.id}`, reply);
  if (path === "") return toDurableActor(system, actor, reply);
  const earlier = actorCode.routes?.earlierEvents(requireHost(system, "reply"), actor);
  if (earlier === undefined) postEvent(system, path, reply);
  else void earlier.then(() => postEvent(system, path, reply));
}

function toDurableActor(system: object, actor: AskingActor, event: Reply): void {
  const node = requireHost(system, "reply") as Endpoint;
  const sender = actorNameOf(system) ?? node.path;
  if (actorCode.routes?.reply(node, { ...actor, event, sender }) !== true) postEvent(system, rootOf(node.path), event);
}

function sendableCopyOf(system: object, { path, actor }: ReplyAddress, reply: Reply): Reply {
  const { node } = surroundingsOf(system);
  try {
    return strictCopyOf(reply, node && coreOf(node)) as Reply;
  } catch (error) {
    const runtime = runtimeOf(requireHost(system, "reply") as Endpoint);
    const target = actor === undefined ? path : `${actor.kind}/${actor.id}`;
    lossLog.need(runtime).note({ target, type: "a reply", count: 1, why: textOf(error), sender: actorNameOf(system) });
    return unsendable(reply, error);
  }
}
