/** Tells an asker that its question or its answer was not delivered, so that it does not wait for its timeout. */
import { rootOf } from "../tree/protocol/path.js";
import { REPLY_HEADERS } from "../tree/protocol/machine-events.js";
import { Post } from "../tree/protocol/post.js";
import { addressOf, isAnswer, refusalTo, type Reply, replyToOf, unsendable } from "../tree/protocol/reply.js";
import type { NodeParts } from "../tree/node/node-parts.js";
import { postKeeper } from "./event-node.js";

/** Does nothing for an event that is no question. */
export function refuseQuestion(node: NodeParts, event: unknown, why: string): void {
  const replyTo = replyToOf(event);
  if (replyTo !== undefined) postReply(node, refusalTo(replyTo, "ASK_FAILED", why));
}

/** Sends a refusal for each answer in a dropped post. A refusal is small, and may get through where its answer did not. */
export function refuseAnswers(node: NodeParts, { events }: Post, why: string): void {
  if (node.takesNothingMore) return;
  for (const reply of events) if (isAnswer(reply)) postReply(node, unsendable(reply, why));
}

/** Sends a reply in the node's own name, and in no order with the events of its machines. */
export function postReply(node: NodeParts, reply: Reply): void {
  const { core } = node;
  const address = addressOf(reply.to);
  if (address === null || core.isOver) return;
  const post = new Post(address.path || rootOf(core.path), core.path, core.now() + core.options.commandTimeoutMs);
  post.meta = REPLY_HEADERS;
  post.add(reply, 0);
  post.pack();
  postKeeper.need(node).send(post);
}
