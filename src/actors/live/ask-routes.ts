/** Carries questions and replies to live and durable actors, on the ways of `sendToActor`. */
import { actorCode, type ActorReply, type ActorRoutes } from "../../events/actor-routes.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { pathBelow, splitTarget } from "../../tree/protocol/path.js";
import type { Hindrance } from "../../tree/protocol/post.js";
import { directoryOf } from "../directory/host-directory.js";
import { declaredKind, durableKindNames } from "../kind/declared-kinds.js";
import { replicaMessengerOf } from "../kind/messenger.js";
import { isLiveKind } from "./live-kind.js";
import { eventsInFlight } from "./live-outbox.js";
import { liveSenders } from "./live-senders.js";
import { hasSentTo, ownOutboxOf } from "./outbox.js";
import { liveSenderNamed, post, postToDurable } from "./post-message.js";
import { logIfUnknownTo } from "./unknown-messages.js";
import { proxyOf } from "../../node-api/proxy.js";

/** So many replies from one child's subtree are in flight at the root. The others wait in their lanes. */
const RELAYED_MAX = 256;

/** For each root, by the id of its child. */
const relayedCounts = new WeakMap<object, Map<string, number>>();

export const ASK_ROUTES: ActorRoutes = {
  ask: (system, kind, question) => {
    logIfUnknownTo(typeof kind === "string" ? declaredKind(kind) : (kind as never), question.event, { system });
    if (isLiveKind(kind))
      return post(system, question, liveSenders.bySettings.get(kind.settings), { mayBeDurable: false });
    const mayBeLive = typeof kind === "string" && (question.create ?? question.idempotencyKey) === undefined;
    post(system, question, mayBeLive ? liveSenderNamed(kind) : undefined, { mayBeDurable: true });
  },
  reply: (node, message) => replyFrom(node as Endpoint, message),
  relay: (root, from, message) => relay(root as Endpoint, from, message),
  earlierEvents: (node, { kind, id }) =>
    eventsInFlight(replicaMessengerOf(node as Endpoint)?.node ?? (node as Endpoint), `${kind}/${id}`),
};

/** Spares a process that has this code the wait for it, which would reorder events and disturb a test's clock. */
export function connectAsks(): void {
  actorCode.routes = ASK_ROUTES;
}

/**
 * A node that has sent nothing to the kind has no order to keep, and may have no permission. A caller may also have made
 * the kind up, which only the root can tell.
 */
function replyFrom(node: Endpoint, message: ActorReply): boolean {
  const replica = replicaMessengerOf(node);
  const via = replica?.node ?? proxyOf(coreOf(node)) ?? node;
  const hasWay = hasSentTo(via, message.kind) || (replica !== undefined && durableKindNames.has(message.kind));
  if (hasWay && replica !== undefined) replica.send(message);
  else if (hasWay) postToDurable(node, message);
  return hasWay;
}

function relay(root: Endpoint, from: string, message: ActorReply): Hindrance | undefined {
  if (!directoryOf(runtimeOf(root)).knows(message.kind)) return { kind: "absent", why: "no node hosts that kind" };
  const counts = relayedCounts.get(root) ?? new Map<string, number>();
  relayedCounts.set(root, counts);
  const { childId } = splitTarget(pathBelow(root.path, from) ?? "");
  const count = counts.get(childId) ?? 0;
  if (count >= RELAYED_MAX) return { kind: "busy", why: "earlier replies come first" };
  counts.set(childId, count + 1);
  const release = (): void => {
    const left = (counts.get(childId) ?? 1) - 1;
    if (left === 0) counts.delete(childId);
    else counts.set(childId, left);
  };
  void Promise.resolve(ownOutboxOf(root).send(message)).then(release);
  return undefined;
}
