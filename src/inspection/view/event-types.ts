/**
 * Reads the types and senders of the events in a post, or in a call to a node's machine. Without them, every event would
 * appear under the name of the one operation that carries them all.
 *
 * A type is a name, like that of a command, so it is shown without `revealPayloads`. An event's other fields never are.
 */
import { propertyOf } from "../../base/mishaps.js";
import { redactSecrets } from "../../base/secrets.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { isReservedType, MACHINE_SEND } from "../../tree/protocol/machine-events.js";
import type { EventMessage, Message } from "../../tree/protocol/messages.js";
import { decodeOrNull } from "../../tree/protocol/payloads/payload.js";
import { isEvents } from "../../tree/protocol/post.js";
import { isReply, type Reply } from "../../tree/protocol/reply.js";
import { claimedActor } from "../../statechart/sender-claims.js";

const NAME_LENGTH_MAX = 100;

export interface SentEvents {
  /** The types of the first events, in order. */
  readonly types: readonly string[];
  /** Of a post: for each type, the sending node's path or the sending actor's `kind/id`. */
  readonly senders?: readonly string[];
  /** How many further events the post carries. */
  readonly omitted: number;
}

/** Null for any other message, and for one without a readable event: a peer may have sent anything. */
export function sentEventsOf(message: Message, typesMax: number): SentEvents | null {
  if (isEvents(message)) return eventsOfPost(message, typesMax);
  if (!("input" in message && "meta" in message) || message.name !== MACHINE_SEND) return null;
  const event = decodeOrNull(message.input);
  return isEvent(event) ? { types: [shownName(event.type)], omitted: 0 } : null;
}

function eventsOfPost(post: EventMessage, typesMax: number): SentEvents | null {
  const events = listIn(post.input, post.count);
  const actors = listIn(post.senders, post.count);
  const types: string[] = [];
  const senders: string[] = [];
  for (const [at, event] of events.slice(0, typesMax).entries()) {
    const type = isReply(event) ? labelOfReply(event) : isEvent(event) ? shownName(event.type) : null;
    if (type === null) continue;
    const actor = claimedActor(actors[at]);
    types.push(type);
    senders.push(actor === null ? post.from : shownName(actor.name));
  }
  return types.length === 0 ? null : { types, senders, omitted: events.length - types.length };
}

/** Empty unless the list has the length that its post says, as for the receiver. */
function listIn(bytes: Uint8Array, count: number): readonly unknown[] {
  const list = decodeOrNull(bytes);
  return Array.isArray(list) && list.length === count ? list : [];
}

/** The machine rejects XState's own types, so they must not look as if they had happened. */
function isEvent(value: unknown): value is { readonly type: string } {
  const type = propertyOf(value, "type");
  return typeof type === "string" && type !== "" && !isReservedType(type);
}

/** A reply does not say what was asked. Its `to` is the permission to answer, and the text of a refusal may quote an error. */
function labelOfReply({ refusal }: Reply): string {
  if (!Array.isArray(refusal)) return "(answer)";
  return refusal[0] === "ASK_IGNORED" ? "(ASK_IGNORED)" : "(ASK_FAILED)";
}

/** A secret is removed before the cut, which could make it unrecognizable. */
function shownName(name: string): string {
  return redactSecrets(sendableText(name)).slice(0, NAME_LENGTH_MAX).toWellFormed();
}
