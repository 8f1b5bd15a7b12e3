/** Lets a node carry events between machines, and tell its machine of its children's runs. */
import { propertyOf } from "../base/mishaps.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import type { Message } from "../tree/protocol/messages.js";
import { decodeOrNull } from "../tree/protocol/payloads/payload.js";
import { DroppedEvents } from "./dropped-events.js";
import { childRunsOf, type EventsFeature, postKeeper, type PostKeeper } from "./event-node.js";
import { followQuestions } from "./exited-receivers.js";
import { isPartOfStop } from "./losses.js";
import { NodeEvents } from "./node-events.js";

const FROM_CHILD: ReadonlySet<Message["kind"]> = new Set(["status.event", "status.waiting", "status.line"]);
const FROM_PARENT: ReadonlySet<Message["kind"]> = new Set(["command.event", "command.waiting", "command.line"]);

export const EVENTS: EventsFeature = {
  newKeeper: (node) => new NodeEvents(node),
  newLossLog: (node) => new DroppedEvents(node, (loss) => isPartOfStop(node, loss)),
  receive(node, link, message) {
    if (!(link === null ? FROM_PARENT : FROM_CHILD).has(message.kind)) return false;
    postKeeper.need(node).hear(link, message as Parameters<PostKeeper["hear"]>[1]);
    return true;
  },
  sessionOpened(node, end) {
    if (end !== node.uplink) followQuestions(node, end as ChildLink);
    postKeeper.of(node)?.opened(end);
  },
  lastWait: (node) => postKeeper.of(node)?.lastWait(),
  flush: (node) => postKeeper.of(node)?.flush(),
  farewell: (node) => postKeeper.of(node)?.leave(),
  closing: (node) => postKeeper.of(node)?.close(),

  followsChildren: (node) => childRunsOf(node) !== undefined,
  childUpdated: (node, link) => childRunsOf(node)?.review(link),
  childRemoved: (node, link) => childRunsOf(node)?.removed(link),
  childFinished(node, link, result) {
    childRunsOf(node)?.finished(link, { output: propertyOf(decodeOrNull(new Uint8Array(result)), "output") });
  },
};
