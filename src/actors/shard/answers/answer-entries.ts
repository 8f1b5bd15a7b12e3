/**
 * The stored form of an ask with an idempotency key. Its answer must outlast its asker, so the machine gets a `replyTo`
 * that points at the actor itself. Every reply then comes back to the shard, also from a machine to which the question
 * was passed on.
 *
 * Each key has a queue in the box `answers`, with an entry for the question and for each reply, and a second one for the
 * repeats that wait. The ask's id names them, and its rest is derived from the first asker's `replyTo`, so it is as hard to guess.
 */
import { createHash } from "node:crypto";
import { decodePayload, encodePayload } from "../../../tree/protocol/payloads/payload.js";
import {
  addressOf,
  type AskingActor,
  isReply,
  refusalTo,
  type Reply,
  REPLY_TO_PREFIX,
  replyToFor,
  replyToOf,
} from "../../../tree/protocol/reply.js";
import { contains } from "../messages/asks.js";
import { decodeMessage } from "../messages/messages.js";
import { isGeneratedKey } from "../steps/generated-key.js";
import type { Call, QuestionEntry } from "../steps/steps.js";

const MARK = "kept-";
/** With the mark, they fill the 36 characters of an ask's id. */
const QUEUE_LENGTH = 15;
const SECRET_LENGTH = 16;

/** The entry of a question has `asker` and `type`, that of a repeat only `asker`, and that of a reply only `reply`. */
export interface AnswerEntry {
  readonly askId: string;
  /** The `replyTo` with which the question or its repeat has come. */
  readonly asker?: string;
  /** The type of the question's event. */
  readonly type?: string;
  readonly reply?: Reply;
}

type ReplyEntry = Required<Pick<AnswerEntry, "askId" | "reply">>;

/** Returns undefined unless the call is an ask whose caller has given a key. */
export function questionEntryOf(id: string, { type, key, argument }: Call): QuestionEntry | undefined {
  if (type !== "send" || key === undefined) return undefined;
  const asker = replyToOf(argument);
  if (asker === undefined || isGeneratedKey(key)) return undefined;
  const askId = MARK + hashOf(`${id}\0${key}`, QUEUE_LENGTH) + hashOf(asker, SECRET_LENGTH);
  return { askId, asker, type: (argument as { readonly type: string }).type };
}

/** The `replyTo` that the machine gets in place of the asker's. */
export function ownReplyTo(actor: AskingActor, { askId }: QuestionEntry): string {
  return replyToFor(askId, { path: "", actor });
}

/** Returns undefined unless the event replies to an ask with a key. */
export function replyEntryOf(event: unknown, isOwn: boolean): ReplyEntry | undefined {
  if (!isReply(event)) return undefined;
  const askId = addressOf(event.to)?.askId;
  if (askId?.startsWith(MARK) !== true || askId.length !== MARK.length + QUEUE_LENGTH + SECRET_LENGTH) return undefined;
  // The other machine takes the actor for the asker, and so says that the event has had no effect.
  if (isOwn || event.refusal?.[0] !== "ASK_IGNORED") return { askId, reply: event };
  const why = "it has passed the event on to a machine that has ignored it";
  return { askId, reply: refusalTo(event.to, "ASK_FAILED", why) };
}

/** As `replyEntryOf`, for an encoded message between durable actors. */
export function replyEntryIn(data: Uint8Array): ReplyEntry | undefined {
  const message = contains(data, REPLY_TO_PREFIX + MARK) ? decodeMessage(data) : null;
  if (message === null) return undefined;
  return replyEntryOf(message.event, message.from.kind === message.to.kind && message.from.id === message.to.id);
}

export function queueOf(askId: string): string {
  return askId.slice(MARK.length, MARK.length + QUEUE_LENGTH);
}

export function repeatsQueueOf(askId: string): string {
  return `${queueOf(askId)}+`;
}

export function encodeEntry(entry: AnswerEntry): Uint8Array {
  return new Uint8Array(encodePayload(entry, "the answer"));
}

export function decodeEntry(data: Uint8Array): AnswerEntry {
  return decodePayload(data, "the answer") as AnswerEntry;
}

function hashOf(text: string, length: number): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, length);
}
