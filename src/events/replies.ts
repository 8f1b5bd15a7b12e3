/**
 * Gives the replies in a post to the asks that wait for them. Only an ask's id gives a reply an effect, so such a post passes
 * every rule, and reaches a node that is stopping or draining.
 *
 * RPL1. No machine gets a reply. One that no ask waits for is dropped without a word, and so is one that cannot be delivered.
 * RPL2. A reply for a durable actor goes to the root, unless its sender has a way of its own.
 */
import { mustPause, mustYield } from "../base/time/yielding.js";
import type { Hindrance, Post } from "../tree/protocol/post.js";
import { addressOf, isReply } from "../tree/protocol/reply.js";
import { claimedActor } from "../statechart/sender-claims.js";
import { senderOf } from "../statechart/steps/step-marks.js";
import { actorCode, type ActorReply, loadActorRoutes } from "./actor-routes.js";
import { openAsksOf } from "./open-asks.js";
import { YIELDING } from "./wakers.js";
import type { NodeParts } from "../tree/node/node-parts.js";

export function takeReplies(node: NodeParts, post: Post): Hindrance | undefined {
  const { clock } = node.core.options;
  if (mustYield(clock)) return YIELDING;
  for (;;) {
    const hindrance = takeOldest(node, post);
    if (hindrance !== undefined) return hindrance;
    post.skip(1);
    if (post.count === 0) return undefined;
    if (mustPause(clock)) return YIELDING;
  }
}

function takeOldest(node: NodeParts, { first: reply, firstActor, from, meta }: Post): Hindrance | undefined {
  const { core } = node;
  const address = isReply(reply) ? addressOf(reply.to) : null;
  if (!isReply(reply) || address === null) return undefined;
  const sender = firstActor === undefined ? senderOf(from, { isMachine: true }) : claimedActor(firstActor);
  if (address.path === core.path) openAsksOf(core).takers.get(address.askId)?.(reply, { from, sender, meta }); // RPL1
  if (address.path !== "" || address.actor === undefined || core.parentPath !== null) return undefined;
  return relay(node, from, { ...address.actor, event: reply, sender: sender?.name ?? from }); // RPL2
}

function relay({ core, userNode }: NodeParts, from: string, reply: ActorReply): Hindrance | undefined {
  if (actorCode.routes !== null) return actorCode.routes.relay(userNode as object, from, reply);
  void loadActorRoutes(core);
  return { kind: "busy", why: "the code for actors is being loaded" };
}
