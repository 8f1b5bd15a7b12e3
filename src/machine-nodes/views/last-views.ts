/** What a parent answers when a caller asks for the machine of a child that is not there. */
import { sendableText } from "../../tree/protocol/fields.js";
import { decodePayload } from "../../tree/protocol/payloads/payload.js";
import type { MachineView } from "../../statechart/view.js";
import type { StartableNode } from "../../tree/supervision/in-process.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import { isLeftDown } from "../../events/left-down.js";
import { historyOf } from "./history.js";
import type { FollowAnswer } from "./operations.js";
import type { NodeParts } from "../../tree/node/node-parts.js";

/** The children whose machines had watchers when they ended. */
const followed = new WeakSet<ChildLink>();
/** The encoded views with which the machines of children in this thread have ended. */
const lastViews = new WeakMap<ChildLink, Uint8Array>();

/**
 * Keeps the last view of the child's machine once the child has ended, unless that view cannot be sent. Its watchers are
 * expected at the next child of this link.
 */
export function keepLastView(parent: NodeParts, link: ChildLink, child: StartableNode): void {
  const core = coreOf(child);
  const history = core && historyOf(core);
  lastViews.delete(link);
  if (followed.delete(link)) history?.watchers.expectFormer();
  const keep = (): void => {
    if (history?.isFollowed === true) followed.add(link);
    // A child that ends with its parent never counts as gone, so nobody is given its view.
    if (parent.core.isLeaving && parent.owned.owns(link.id)) return;
    if (history?.latest) lastViews.set(link, new Uint8Array(history.sendable(history.latest)));
  };
  child.ended.then(keep).catch(() => {});
}

export function answerForAbsent(parent: NodeParts, link: ChildLink): FollowAnswer {
  const isGone = isLeftDown(parent, link.id);
  const kept = isGone ? lastViews.get(link) : undefined;
  const views = kept === undefined ? [] : [decodePayload(kept, "view") as MachineView];
  return { boot: "", after: 0, views, absence: { why: sendableText(link.absence), isGone } };
}
