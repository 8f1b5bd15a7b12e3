/** Lets a node take direct routes, and serve them. */
import type { CallTable } from "../../tree/calls/call-table.js";
import { perNode } from "../../tree/node/feature.js";
import type { Feature, NodeParts } from "../../tree/node/node-parts.js";
import { TICKET_REQUEST } from "../../tree/protocol/direct.js";
import { lastToken, parentPath } from "../../tree/protocol/path.js";
import { DirectRoutes } from "./direct-routes.js";
import { takesDirectRoutes } from "./offers.js";
import { directOffers } from "../../tree/node/core/direct-offers.js";

/** A node has them once it calls a direct group, or is a member of one. */
const routes = perNode((node: NodeParts) => {
  const made = new DirectRoutes(node);
  node.shortcuts = made;
  return made;
});

export const DIRECT_ROUTES: Feature = {
  shortcutOffered: (node, path, call, answer) => routes.need(node).needRoute(path)?.offered(call, answer),
  keyReceived: (node, key) => routes.need(node).joinedPool(node.core.parentPath ?? "", key),
  handler(node, name) {
    if (name !== TICKET_REQUEST || !directOffers.has(node.core)) return undefined;
    return (_, call) => routes.need(node).grant(call);
  },
  connectionChanged: (node, { connected }) => routes.of(node)?.connectionChanged(connected),
  answeredAll: (node, why) => routes.of(node)?.leave(why),
  closed: (node, why) => routes.of(node)?.close(why),
};

/** Takes up the offer of a direct route that an ancestor got for this node, and may not share. */
export function askForTicket(node: NodeParts, group: string, operation: string): void {
  if (!node.core.isOver) routes.need(node).needRoute(group)?.askForTicket(operation, null);
}

/** Returns the calls of the direct session with this process of a pool's member, if one is open and answers. */
export function directCallsTo(node: NodeParts, path: string, boot: string): CallTable | undefined {
  const route = routes.of(node)?.routeTo(parentPath(path) ?? "");
  const member = route?.members.find({ id: lastToken(path), boot });
  return member?.isSilent === false && member.session?.channel ? member.session.calls : undefined;
}

/** Whether a call in a descendant's name is known to get no direct route, where the descendant itself may get one. */
export function cannotShareRoute(node: NodeParts, path: string, name: string): boolean {
  return !takesDirectRoutes(node.core) || routes.of(node)?.routeTo(path)?.deniesSharing(name) === true;
}
