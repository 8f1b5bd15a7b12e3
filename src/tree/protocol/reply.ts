/**
 * The formats of an ask. The _question_ is an ordinary event with a `replyTo`, and the _reply_ is an event of our own that
 * goes there. A _refusal_ is a reply that says why no answer will come. Durable actors store all three.
 *
 * A `replyTo` is `ask:ID:PATH` for a node's machine and for plain code, `ask:ID:PATH:KIND/ID` for a live actor on that node,
 * and `ask:ID::KIND/ID` for a durable actor. The id must be unguessable, because it is the only permission that a reply needs.
 *
 * A node that drops a post with the header `ft-ask` sends a refusal. Replies travel in posts with `ft-reply`, in order
 * with their sender's other posts for that path. No node forbids such a post, unless it also has `ft-dropped`,
 * `ft-alias` or `ft-missed`. A node takes it also while it stops or drains, and the root passes it on to a client. A
 * reply that no ask waits for, or that cannot be delivered, is dropped without a notice. A node that drops an answer
 * sends a refusal in its place.
 *
 * A reply for a durable actor is an item of that kind's `send`, or a message between actors. A node that does not send
 * to actors itself posts it to the root, which makes that call.
 */
import { isStorableName } from "../../base/actor-names.js";
import { MachineError } from "../../base/errors.js";
import { propertyOf, shortened, textOf } from "../../base/mishaps.js";
import { isPath } from "./path.js";
import { redactSecrets } from "../../base/secrets.js";

/** It is reserved, so no caller can send it and no user's machine gets it. */
export const REPLY = "xstate.reply";

/** Each `replyTo` begins with this. */
export const REPLY_TO_PREFIX = "ask:";

const REPLY_TO = /^ask:([\w-]{1,36}):([\w.-]*)(?::([A-Za-z][\w-]{0,31})\/([^\0]+))?$/;
const WHY_LENGTH_MAX = 500;
const TYPE_LENGTH_MAX = 100;

export type RefusalCode = "ASK_IGNORED" | "ASK_FAILED";

export type Reply = {
  readonly type: typeof REPLY;
  /** The question's `replyTo`. */
  readonly to: string;
  readonly answer?: unknown;
  readonly refusal?: readonly [code: RefusalCode, why: string];
};

export interface AskingActor {
  readonly kind: string;
  readonly id: string;
}

/** Where an ask waits. */
export interface Asker {
  /** Empty for a durable actor, which may move. */
  readonly path: string;
  readonly actor?: AskingActor | undefined;
}

export interface ReplyAddress extends Asker {
  readonly askId: string;
}

export function replyToFor(askId: string, { path, actor }: Asker): string {
  const atNode = `${REPLY_TO_PREFIX}${askId}:${path}`;
  return actor === undefined ? atNode : `${atNode}:${actor.kind}/${actor.id}`;
}

/** Returns a shallow copy of the event with this `replyTo`. */
export function questionOf<Event extends object>(event: Event, replyTo: string): Event & { replyTo: string } {
  // On Node.js 20, a literal that begins with a spread and adds a field gives each question a hidden class of its own.
  return { __proto__: Object.prototype, ...event, replyTo };
}

/** The last `replyTo` that was parsed. A question and its reply have theirs read about six times on their way. */
let lastReplyTo = "";
let lastAddress: ReplyAddress | null = null;

/** Returns null for anything but a `replyTo` that an ask could have made. */
export function addressOf(replyTo: unknown): ReplyAddress | null {
  if (typeof replyTo !== "string") return null;
  if (replyTo === lastReplyTo) return lastAddress;
  lastAddress = parseAddress(replyTo);
  lastReplyTo = replyTo;
  return lastAddress;
}

function parseAddress(replyTo: string): ReplyAddress | null {
  const match = REPLY_TO.exec(replyTo);
  if (match === null) return null;
  const [, askId = "", path = "", kind, id = ""] = match;
  if (kind === undefined) return isPath(path) ? { askId, path } : null;
  const isValid = (path === "" || isPath(path)) && isStorableName(id);
  return isValid ? { askId, path, actor: { kind, id } } : null;
}

/** Returns undefined for an event that is no question, also if it has a `replyTo` of the user's own. */
export function replyToOf(event: unknown): string | undefined {
  const replyTo = propertyOf(event, "replyTo");
  return typeof replyTo === "string" && addressOf(replyTo) !== null ? replyTo : undefined;
}

/** Gives a schema's output the question's `replyTo`, because many schemas remove the fields that they do not know. */
export function withReplyToOf<Event extends object>(question: unknown, output: Event): Event {
  const replyTo = replyToOf(question);
  return replyTo === undefined || "replyTo" in output ? output : { ...output, replyTo };
}

export function isReply(event: unknown): event is Reply {
  return propertyOf(event, "type") === REPLY && typeof propertyOf(event, "to") === "string";
}

export function isAnswer(event: unknown): event is Reply {
  return isReply(event) && event.refusal === undefined;
}

export function isRefusal(event: unknown): event is Reply {
  return isReply(event) && event.refusal !== undefined;
}

export function refusalTo(to: string, code: RefusalCode, why: string): Reply {
  return { type: REPLY, to, refusal: [code, shortened(redactSecrets(why), WHY_LENGTH_MAX).toWellFormed()] };
}

/**
 * The refusal of a question that no transition has taken. A machine that has passed it on has acted on it, so the asker
 * must not be told that it had no effect. `sender` is the machine that has sent the event, if any.
 */
export function refusalOfIgnored(to: string, type: string, sender: string | undefined): Reply {
  const { path, actor } = addressOf(to) ?? {};
  const isAsker =
    sender === undefined || sender === path || (actor !== undefined && sender === `${actor.kind}/${actor.id}`);
  if (isAsker) return refusalTo(to, "ASK_IGNORED", `it has ignored the event ${type}`);
  return refusalTo(to, "ASK_FAILED", `${sender} has passed the event ${type} on to a machine that has ignored it`);
}

/** The refusal that takes the place of a reply which cannot be sent. */
export function unsendable({ to }: Reply, error: unknown): Reply {
  return refusalTo(to, "ASK_FAILED", `its answer cannot be sent: ${textOf(error)}`);
}

/** Returns the asker's error for a refusal, and null for an answer. Any process may have written the reply. */
export function errorIn({ refusal }: Reply, target: string): MachineError | null {
  if (!Array.isArray(refusal)) return null;
  const [code, why] = refusal as readonly unknown[];
  return new MachineError(code === "ASK_IGNORED" ? code : "ASK_FAILED", target, shortened(textOf(why), WHY_LENGTH_MAX));
}

export function askTimedOut(
  target: string,
  question: unknown,
  timeoutMs: number,
  options?: ErrorOptions,
): MachineError {
  const type = shortened(textOf(propertyOf(question, "type")), TYPE_LENGTH_MAX);
  const advice = "check that it runs, and that it takes the action reply with that event's replyTo";
  const problem = `it has not replied to ${type} within ${timeoutMs} ms, and may have taken the event; ${advice}`;
  return new MachineError("ASK_TIMED_OUT", target, problem, options);
}
