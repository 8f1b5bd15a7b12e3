/** Gives a root its sessions with clients. */
import { refused } from "../tree/calls/call.js";
import { ChildInbox } from "../tree/node/child-inbox.js";
import { perNode } from "../tree/node/feature.js";
import type { Feature, NodeParts } from "../tree/node/node-parts.js";
import { CLIENTS_ID } from "../tree/protocol/client-path.js";
import { splitTarget } from "../tree/protocol/path.js";
import { ClientDesk } from "./client-desk.js";

/** Only a root has one, from its start on. */
export const clientDesk = perNode(
  (root: NodeParts) => new ClientDesk(root.core, new ChildInbox(root), (link) => root.work.lane?.linkChanged(link)),
);

export const CLIENTS: Feature = {
  began(node) {
    if (!node.isRoot) return;
    const { links } = clientDesk.need(node);
    links.calledAtMs = node.core.now();
    links.listen();
  },
  connectionChanged: (node, { connected }) => clientDesk.of(node)?.connectionChanged(connected),
  linkBesideChildren(node, target) {
    const { childId, rest } = splitTarget(target);
    if (childId !== CLIENTS_ID) return undefined;
    return clientDesk.of(node)?.links.get(rest) ?? refused("UNKNOWN_CHILD", `there is no client ${rest}`);
  },
  endCalls: (node, why, crashes) => clientDesk.of(node)?.links.endCalls(why, crashes),
  farewell(node) {
    if (node.ending.hasAnswered) clientDesk.of(node)?.leave("the root has ended", { hasAnswered: true });
  },
  closed: (node) => clientDesk.of(node)?.close("the root has ended"),
};
