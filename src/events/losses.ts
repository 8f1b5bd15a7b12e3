/**
 * Brings the news of dropped events to a log.
 *
 * EVD1. The sender logs them. A node that drops the events of another thread sends it a _notice_, a post for no machine.
 * EVD2. A notice that cannot be delivered is logged where it ends. So are the drops of a node that is stopping.
 * EVD3. A dropped question is refused too. A dropped reply is not logged: its asker has ended, or gets a refusal.
 */
import { propertyOf, textOf } from "../base/mishaps.js";
import { DROPPED, MISSED } from "../tree/protocol/machine-events.js";
import { pathBelow, splitTarget } from "../tree/protocol/path.js";
import { hasReplies, isQuestion, type Loss, Post } from "../tree/protocol/post.js";
import { refuseAnswers, refuseQuestion } from "./refusals.js";
import type { NodeParts } from "../tree/node/node-parts.js";
import { lossLog, postKeeper } from "./event-node.js";

const FIELD_LENGTH_MAX = 1_000;
const NOTICE_HEADERS = { [DROPPED]: "" };

export type Cause = Pick<Loss, "why" | "isUnknown" | "isOfStop">;

export function isNotice({ meta }: Post): boolean {
  return meta !== null && meta[DROPPED] !== undefined;
}

/**
 * Machines that end together may never stop talking, and then miss each other's last events. Those are a part of their
 * process's memory.
 */
export function isPartOfStop(node: NodeParts, { isOfStop, target, sender = node.core.path }: Loss): boolean {
  const { core, ending } = node;
  if (isOfStop !== true || !core.isLeaving) return false;
  return ending.departure.isTree || target === core.path || (endsWith(node, sender) && endsWith(node, target));
}

/** Whether the path is the node's own, or leads through a child that the node has started and through none that has joined. */
function endsWith({ core, owned, rest }: NodeParts, path: string): boolean {
  const below = pathBelow(core.path, path);
  return below !== null && (below === "" || (owned.has(splitTarget(below).childId) && !rest.hasJoinedBelow(path)));
}

/** Reports posts whose way ends at this node. Neighbours of one sender and target make one report. */
export function dropPosts(node: NodeParts, posts: readonly Post[], cause: Cause): undefined {
  let count = 0;
  for (const [at, post] of posts.entries()) {
    post.whyDropped = cause.why;
    if (isNotice(post)) {
      logNotice(node, post, cause.isUnknown); // EVD2
      continue;
    }
    if (hasReplies(post)) {
      if (cause.isUnknown !== true) refuseAnswers(node, post, cause.why); // EVD3
      continue;
    }
    if (isQuestion(post)) refuseQuestion(node, post.first, cause.why);
    count += post.count;
    const next = posts[at + 1];
    if (next?.from === post.from && next.path === post.path && !isNotice(next) && !hasReplies(next)) continue;
    reportLoss(node, post, { ...post.lossOf(cause.why), ...cause, count });
    count = 0;
  }
  return undefined;
}

/** Reports the loss of some of a post's events. */
export function reportLoss(node: NodeParts, post: Post, loss: Loss): void {
  const { core } = node;
  if (hasReplies(post)) return; // EVD3
  if (post.log?.isOpen === true) return post.log.note(loss);
  const hasNoReader = post.log !== null || post.meta?.[MISSED] !== undefined;
  if (hasNoReader || post.from === core.path || core.isLeaving || core.isOver) return lossLog.need(node).note(loss);
  const notice = new Post(post.from, core.path, core.now() + core.options.commandTimeoutMs); // EVD1
  notice.meta = NOTICE_HEADERS;
  notice.add({ ...loss, type: cut(loss.type), why: cut(loss.why), sender: cut(loss.sender) }, 0);
  notice.pack();
  postKeeper.need(node).send(notice);
}

/** `isUnknown` says that another node may have logged it too. Any process may have written a notice. */
export function logNotice(node: NodeParts, { first: notice }: Post, isUnknown = false): undefined {
  const text = (name: keyof Loss): string => cut(propertyOf(notice, name));
  const flag = (name: keyof Loss): boolean => propertyOf(notice, name) === true;
  const count = propertyOf(notice, "count");
  lossLog.need(node).note({
    target: text("target"),
    type: text("type"),
    count: Number.isSafeInteger(count) ? Math.max(1, count as number) : 1,
    why: text("why"),
    sender: text("sender"),
    isUnknown: isUnknown || flag("isUnknown"),
    isOfStop: flag("isOfStop"),
  });
  return undefined;
}

function cut(value: unknown): string {
  return textOf(value ?? "")
    .slice(0, FIELD_LENGTH_MAX)
    .toWellFormed();
}
