/**
 * What a shard does for asks beside stepping them. A durable actor keeps no list of the replies that it owes: each `replyTo`
 * in its snapshot counts. A refusal for a question that was answered does no harm, because only the first reply counts.
 */
import type { AnyEventObject } from "xstate";
import { isPlainPrototype } from "../../../base/realms.js";
import { sendReply } from "../../../machine-nodes/asks/send-reply.js";
import { decodeOrNull } from "../../../tree/protocol/payloads/payload.js";
import {
  addressOf,
  errorIn,
  isReply,
  refusalOfIgnored,
  refusalTo,
  type Reply,
  REPLY,
  REPLY_TO_PREFIX,
  replyToOf,
  unsendable,
} from "../../../tree/protocol/reply.js";
import { surround } from "../../../statechart/host.js";
import type { OutgoingMessage } from "../../kind/messenger.js";
import type { ActorAddress } from "../../kind/views.js";
import { type ShardContext, wholeNowMs } from "../context.js";
import type { StepResult } from "../../statechart/durable-actor.js";
import type { ActorRecord } from "../steps/record.js";
import type { Cause, Step } from "../steps/steps.js";
import { type EncodedMessage, encodeOutgoing, peekMessage, type Undeliverable, withoutMarks } from "./messages.js";
import { machineNameOf } from "../../../statechart/steps/step-marks.js";

export function contains(bytes: Uint8Array, text: string): boolean {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(text);
}

export function hasReplyBefore(messages: readonly Uint8Array[], atMs: number): boolean {
  return messages.some((data) => {
    const message = contains(data, REPLY) ? peekMessage(data) : null;
    return message !== null && isReply(message.event) && message.sentAtMs < atMs;
  });
}

/** `before` is the snapshot before the step, and `isHandled` is undefined for one of the actor's own events. */
export function refusalsAfter(
  before: Uint8Array,
  { event, sender }: Cause,
  { isDone, bytes, answered }: StepResult,
  isHandled: boolean | undefined,
): readonly Reply[] | undefined {
  const asked = isHandled === undefined ? undefined : replyToOf(event);
  if (!isDone) {
    const isIgnored =
      asked !== undefined && isHandled === false && !answered.includes(asked) && !contains(bytes, asked);
    return isIgnored ? [refusalOfIgnored(asked, event.type, machineNameOf(sender))] : undefined;
  }
  const owed = replyTosIn([before, bytes]);
  if (asked !== undefined) owed.add(asked);
  for (const replyTo of answered) owed.delete(replyTo);
  return Array.from(owed, (replyTo) => refusalTo(replyTo, "ASK_FAILED", "it has finished before it replied"));
}

export function refusalsAtDeletion(head: ActorRecord | null): readonly Reply[] {
  const owed = head === null || head.isDone ? [] : replyTosIn([head.snapshot]);
  return Array.from(owed, (replyTo) => refusalTo(replyTo, "ASK_FAILED", "it was deleted before it replied"));
}

function replyTosIn(snapshots: readonly Uint8Array[]): Set<string> {
  const found = new Set<string>();
  const unread = snapshots.filter((bytes) => contains(bytes, REPLY_TO_PREFIX)).map(decodeOrNull);
  while (unread.length > 0) {
    const value = unread.pop();
    if (typeof value === "string" && addressOf(value) !== null) found.add(value);
    for (const part of partsOf(value)) unread.push(part);
  }
  return found;
}

function partsOf(value: unknown): Iterable<unknown> {
  if (typeof value !== "object" || value === null) return [];
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return value as Iterable<unknown>;
  return isPlainPrototype(Object.getPrototypeOf(value)) ? Object.entries(value) : [];
}

/** Encodes a step's message. A reply above the limit becomes a refusal, because the step would fail at each attempt. */
export function encodeWithin(
  bytesMax: number,
  message: OutgoingMessage,
  encode: (message: OutgoingMessage) => EncodedMessage,
): EncodedMessage {
  const encoded = encode(message);
  const { length } = encoded.data;
  if (length <= bytesMax || !isReply(message.event)) return encoded;
  return encode({
    ...message,
    event: unsendable(message.event, `it has ${length} bytes, and the limit for a stored one is ${bytesMax}`),
  });
}

/** The event that the asking machine gets for this reply. The tools show it in place of the reply. */
export function endEventOf(actorId: string, reply: Reply): AnyEventObject {
  const error = errorIn(reply, "its receiver");
  if (error === null) return { type: `xstate.done.actor.${actorId}`, output: reply.answer, actorId };
  return { type: `xstate.error.actor.${actorId}`, error, actorId };
}

/**
 * Returns the step with its refusals as messages, if they are for durable actors, and otherwise as part of `done`. A question
 * that becomes a dead letter is refused too. A reply never becomes one, because its asker may simply have ended.
 */
export function withRefusals(context: ShardContext, step: Step): Step {
  const letters = (step.deadLetters ?? []).map((letter) => ({
    letter,
    event: peekMessage(withoutMarks(letter.data))?.event,
  }));
  const ofLetters = letters.flatMap(({ letter, event }) => refusalFor(letter, event, context.bytesMax) ?? []);
  const from = { kind: context.kind.name, id: step.owner?.id ?? letters[0]?.letter.id ?? "" };
  const messages = [...(step.messages ?? [])];
  const unstored: Reply[] = [];
  for (const event of [...(step.refusals ?? []), ...ofLetters]) {
    const { path, actor } = addressOf(event.to) ?? {};
    if (path !== "" || actor === undefined) unstored.push(event);
    else messages.push(encodeOutgoing(from, { ...actor, event }, wholeNowMs(context), undefined));
  }
  const done = (): void => {
    for (const refusal of unstored) sendAs(context, from, refusal);
    step.done?.();
  };
  const deadLetters = letters.filter(({ event }) => !isReply(event)).map(({ letter }) => letter);
  return { ...step, messages, deadLetters, done };
}

/** The asker of a reply that is too large for it still waits. */
function refusalFor({ data, reason }: Undeliverable, event: unknown, bytesMax: number): Reply | undefined {
  if (isReply(event))
    return event.refusal === undefined && data.length > bytesMax ? unsendable(event, reason) : undefined;
  const replyTo = replyToOf(event);
  return replyTo === undefined ? undefined : refusalTo(replyTo, "ASK_FAILED", reason);
}

/** Sends a reply in the name of an actor, outside its steps. */
export function sendAs({ node }: ShardContext, actor: ActorAddress, reply: Reply): void {
  if (node === undefined) return;
  const system = {};
  surround(system, { node, actor });
  sendReply(system, reply);
}
