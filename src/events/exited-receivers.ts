/**
 * Fails the asks whose receiver's process or thread has exited. Only that process knew which replies it owed, so the
 * askers would otherwise wait for their timeouts. The supervisor therefore remembers the questions that it has sent to
 * such a child, until their replies pass on the way back.
 *
 * EXR1. Only an exit fails an ask. A child that is merely silent may live, and reply later.
 * EXR2. A question is forgotten when it leaves the child again: given back for a successor, or passed on.
 */
import { propertyOf } from "../base/mishaps.js";
import { rememberLatest } from "../base/remember-latest.js";
import { OWED_MAX } from "../statechart/owed-replies.js";
import type { OutgoingCall } from "../tree/calls/call-entry.js";
import type { ChildLink, QuestionObserver } from "../tree/node/children/child-link.js";
import { perNode } from "../tree/node/feature.js";
import type { NodeParts } from "../tree/node/node-parts.js";
import { decodeOrNull } from "../tree/protocol/payloads/payload.js";
import { hasReplies, isQuestion, type Post } from "../tree/protocol/post.js";
import { refusalTo, replyToOf } from "../tree/protocol/reply.js";
import { postReply } from "./refusals.js";

/** The unanswered questions of one process of a child. */
class SentQuestions implements QuestionObserver {
  readonly boot: string;
  /** By `replyTo`, oldest first: whether the receiver is the child itself, and no node below it. */
  readonly open = new Map<string, boolean>();

  constructor(boot: string) {
    this.boot = boot;
  }

  add(question: unknown, { isForChild }: { readonly isForChild: boolean }): void {
    const replyTo = replyToOf(question);
    if (replyTo !== undefined) rememberLatest(this.open, replyTo, isForChild, OWED_MAX);
  }

  remove(question: unknown): void {
    this.open.delete(replyToOf(question) ?? "");
  }

  sent({ content, target }: OutgoingCall): void {
    this.add(decodeOrNull(content.input), { isForChild: target === "" });
  }

  keptForSuccessor({ content }: OutgoingCall): void {
    this.remove(decodeOrNull(content.input)); // EXR2
  }
}

const exitListener = perNode((node: NodeParts) =>
  node.core.emitter.on("child.exited", ({ id, boots, exit }) => refuseOpen(node, id, boots, exit.reason)),
);

/** Call it when a session with a child has opened. */
export function followQuestions(node: NodeParts, link: ChildLink): void {
  if (questionsOf(link)?.boot === link.boot) return;
  const mayExit = !link.isLocal && node.owned.has(link.id);
  link.questions = mayExit ? new SentQuestions(link.boot) : null;
  if (mayExit) exitListener.need(node);
}

/** Call it for a question that has left for the child. */
export function noteQuestionSent(link: ChildLink, post: Post): void {
  questionsOf(link)?.add(post.first, { isForChild: post.path === link.path });
}

/** Call it for each post that comes from the child, or that the child has not taken. */
export function noteCameBack(link: ChildLink, post: Post): void {
  const questions = questionsOf(link);
  if (questions === null || questions.open.size === 0) return;
  if (isQuestion(post)) questions.remove(post.first); // EXR2
  if (hasReplies(post)) for (const reply of post.events) questions.open.delete(propertyOf(reply, "to") as string);
}

function questionsOf({ questions }: ChildLink): SentQuestions | null {
  return questions as SentQuestions | null;
}

/** EXR1. `boots` are those of the nodes that have lived in the process. */
function refuseOpen(node: NodeParts, id: string, boots: readonly string[], reason: string): void {
  const link = node.children.get(id);
  const questions = link === undefined ? null : questionsOf(link);
  if (link === undefined || questions === null || !boots.includes(questions.boot)) return;
  link.questions = null;
  // A node that stops in order refuses its own questions.
  if (link.latest?.phase === "left") return;
  // A node below the child may have a process of its own, and reply through the child's successor.
  const hasWholeSubtreeEnded = boots.length >= (link.report?.nodes ?? 1);
  const why = `the process or thread of ${link.path} has exited before the reply came: ${reason}`;
  for (const [replyTo, isForChild] of questions.open)
    if (isForChild || hasWholeSubtreeEnded) postReply(node, refusalTo(replyTo, "ASK_FAILED", why));
}
