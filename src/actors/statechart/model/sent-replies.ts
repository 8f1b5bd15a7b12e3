/**
 * What a generated test's `sent` shows of a `reply`. It is read from the action, because a sample's `replyTo` is no real
 * address, and the runtime sends nothing there.
 */
import type { AnyEventObject, InspectionEvent } from "xstate";
import { propertyOf } from "../../../base/mishaps.js";
import { addressOf, isReply } from "../../../tree/protocol/reply.js";

interface SentReply {
  /** The asker's path or `kind/id`, or else the sample's `replyTo`. */
  readonly to: string;
  readonly event: AnyEventObject;
}

/** Returns the reply that XState reports here, or else none. */
export function sentRepliesIn(inspected: InspectionEvent): readonly SentReply[] {
  if (inspected.type !== "@xstate.action" || inspected.action.type !== "xstate.sendTo") return [];
  return asSentReplies(propertyOf(inspected.action.params, "event"));
}

/** Returns none for any other event. */
export function asSentReplies(event: unknown): readonly SentReply[] {
  if (!isReply(event)) return [];
  const { path, actor } = addressOf(event.to) ?? { path: event.to };
  const to = actor === undefined ? path : `${actor.kind}/${actor.id}`;
  return [{ to, event: { type: event.type, answer: event.answer } }];
}
