/**
 * Says what a message brings, for the trace, inspectors and recordings.
 *
 * Only a post on its way to a machine shows its events, and only the first time. A repetition, a return and a notice of
 * dropped events say what they are instead, so that no event seems to arrive twice.
 */
import { DROPPED, MACHINE_SEND, MISSED } from "../../tree/protocol/machine-events.js";
import type { EventMessage, LineMessage, Message, WaitingMessage } from "../../tree/protocol/messages.js";
import { isEvents } from "../../tree/protocol/post.js";
import { type SentEvents, sentEventsOf } from "./event-types.js";
import { detailOf } from "./message-summary.js";
import type { ShownMessage } from "./shown-messages.js";
import { HINDRANCE_KINDS } from "../../../machines/node/hindrance.js";

const REPEATED = "(again)";

export interface MessageContent {
  /** The operation, if the message names one or is a post. */
  readonly name: string | undefined;
  readonly events: SentEvents | null;
  /** Never has an event's data, or the text of an error. */
  readonly detail: string;
}

/** Reads at most `eventsMax` events, and counts the others in `detail`. */
export function contentOf({ message, isRepeated }: ShownMessage, eventsMax: number): MessageContent {
  if (isEvents(message)) return contentOfPost(message, isRepeated ? REPEATED : purposeOf(message), eventsMax);
  const content = contentOfOther(message, eventsMax);
  return isRepeated ? { ...content, detail: REPEATED } : content;
}

function contentOfOther(message: Message, eventsMax: number): MessageContent {
  if (message.kind === "command.waiting" || message.kind === "status.waiting")
    return { name: undefined, events: null, detail: detailOfWaiting(message) };
  if (message.kind === "command.line" || message.kind === "status.line")
    return { name: undefined, events: null, detail: detailOfLine(message) };
  const name = "name" in message ? message.name : undefined;
  return { name, events: sentEventsOf(message, eventsMax), detail: detailOf(message) };
}

function contentOfPost(post: EventMessage, purpose: string | null, eventsMax: number): MessageContent {
  const name = MACHINE_SEND;
  if (purpose !== null) return { name, events: null, detail: purpose };
  const events = sentEventsOf(post, eventsMax);
  if (events === null) return { name, events, detail: `${counted(post.count)} from ${post.from} for ${post.path}` };
  const more = events.omitted === 0 ? "" : ` (and ${events.omitted} more)`;
  return { name, events, detail: `for ${post.path}${more}` };
}

/** Null for a post on its way to a machine. */
function purposeOf({ path, from, count, meta, isReturned }: EventMessage): string | null {
  if (meta?.[DROPPED] !== undefined) return `reports dropped events to ${path}`;
  if (meta?.[MISSED] !== undefined) return `returns ${counted(count)} to ${path}: no singleton there`;
  return isReturned ? `returns ${counted(count)} from ${from} for ${path}` : null;
}

/** Its `reason` is left out, because that may quote an error. */
function detailOfWaiting({ path, count, hindrance }: WaitingMessage): string {
  if (count === 0) return `takes events for ${path} again`;
  return `holds ${counted(count)} for ${path} (${HINDRANCE_KINDS[hindrance] ?? "busy"})`;
}

function detailOfLine({ isLeaving }: LineMessage): string {
  return isLeaving ? "takes no more events" : "relays events";
}

function counted(count: number): string {
  return count === 1 ? "1 event" : `${count} events`;
}
