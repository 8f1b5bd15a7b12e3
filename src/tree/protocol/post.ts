/** A _post_ is some events of one machine for one other, on their way. `node/events/route.ts` moves it. */
import { propertyOf, textOf } from "../../base/mishaps.js";
import { ALIAS, DROPPED, MISSED, QUESTION, REPLIES } from "./machine-events.js";
import type { EventMessage, Message, Meta, UnknownMessage } from "./messages.js";
import { parentPath, rootOf } from "./path.js";
import { decodeOrNull, encodePayload, UNDEFINED_PAYLOAD } from "./payloads/payload.js";
import type { HindranceKind, PeriodEnd } from "../../../machines/node/hindrance.js";

export const POST_EVENTS_MAX = 256;
/** What a post takes in the heap beside its events, with its place in a lane. */
const POST_BYTES = 512;
/** MessagePack's mark of a list whose length follows in two bytes. */
const LIST_16 = 0xdc;

/** Why a post cannot go on now. The node that has it keeps it, and tries again. */
export interface Hindrance {
  readonly kind: HindranceKind;
  readonly why: string;
  /** The target, or a node on the way to it, is stopping. */
  readonly isOfStop?: boolean;
  /** The target's schema is checking the oldest event. */
  readonly isOfSchema?: boolean;
  /** The target has ended, and is not restarted unless its user says so. Only questions stop waiting for it. */
  readonly isLeftDown?: boolean;
  /** Set if earlier events for the target wait in another lane, which may be in another process. */
  readonly ahead?: BacklogAhead;
  /** Calls back when a new try may succeed. It may return a function that cancels this. */
  readonly whenOver?: (wake: () => void) => (() => void) | void;
}

/** The front of a backlog, which alone sees how fast the target takes events (`machines/events/trend.ts`). */
export interface BacklogAhead {
  readonly latestEnd: PeriodEnd | null;
  /** So many events were added behind the front. */
  noteAdded(count: number): void;
}

/** Events that did not reach their target, or may not have. */
export interface Loss {
  readonly target: string;
  /** Of the latest event; empty if it is not known. */
  readonly type: string;
  readonly count: number;
  readonly why: string;
  /** The sending node, or the `kind/id` of the sending actor. */
  readonly sender?: string | undefined;
  /** They may have arrived. */
  readonly isUnknown?: boolean | undefined;
  /** Further events may be lost. */
  readonly isLowerBound?: boolean | undefined;
  readonly isOfStop?: boolean | undefined;
}

export interface LossLog {
  /** False once its node has ended. */
  readonly isOpen: boolean;
  note(loss: Loss): void;
}

export class Post {
  /** The target, from the root. A pool or an alias replaces it by the node that it has chosen. */
  path: string;
  readonly from: string;
  /** How often the sending machine had restarted. */
  restarts = 0;
  meta: Meta | null = null;
  /** When its events stop waiting. */
  untilMs: number;
  /** The events that no machine has taken yet. */
  count = 0;
  /** What it takes in the heap. */
  bytes = POST_BYTES;
  /** It was sent to the pool of which `path` is a member. */
  isForPool = false;
  /** The sender's log, as long as the post is in the sender's thread. */
  log: LossLog | null = null;
  /** The node that took it from another thread while it took new work. That node delivers it even if it stops. */
  acceptedBy: object | null = null;
  /** The nodes for which a tap has shown it, so that a further try is not shown again. */
  shownFor: Set<string> | null = null;
  /** It was sent as a message. */
  hasLeftThread = false;
  /** Why it was dropped; empty if it was not. */
  whyDropped = "";
  /** Copies and encoded events. Null while they are only in `#input`. */
  #events: unknown[] | null = null;
  #input: Uint8Array | null = null;
  /** The `kind/id` of each event's actor, as a list or encoded. Null if a node's own machine has sent them. */
  #actors: unknown[] | Uint8Array | null = null;

  constructor(path: string, from: string, untilMs: number) {
    this.path = path;
    this.from = from;
    this.untilMs = untilMs;
  }

  static of(message: EventMessage, nowMs: number): Post {
    const { input, senders } = message;
    const post = new Post(message.path, message.from, nowMs + message.waitMs);
    post.restarts = message.restarts;
    post.meta = message.meta;
    post.count = message.count;
    post.isForPool = message.isForPool;
    post.#input = input;
    post.#actors = senders.length === 0 ? null : senders;
    post.bytes += input.length + senders.length + bytesOfMeta(message.meta);
    return post;
  }

  /** A post with the same events, for another way. */
  redirected(path: string, from: string, meta: Meta | null): Post {
    const post = new Post(path, from, this.untilMs);
    post.restarts = this.restarts;
    post.meta = meta;
    post.count = this.count;
    post.#input = this.input;
    post.#actors = this.#actors;
    post.pack();
    return post;
  }

  /** The target as its sender has named it: a pool or an alias, and not the node that was chosen. */
  get address(): string {
    const [, singleton] = this.meta?.[ALIAS]?.split(" ", 2) ?? [];
    if (singleton !== undefined) return `${rootOf(this.path)}.${singleton}`;
    return (this.isForPool ? parentPath(this.path) : null) ?? this.path;
  }

  get eventBytes(): number {
    return this.bytes - POST_BYTES;
  }

  /** What the rules of a lease read. */
  get origin(): { readonly caller: string } {
    return { caller: this.from };
  }

  /** `event` is a copy or encoded. `actor` is null for an actor without a name, and undefined for a node's machine. */
  add(event: unknown, bytes: number, actor?: string | null): void {
    (this.#events ??= []).push(event);
    if (actor !== undefined) ((this.#actors ??= []) as unknown[]).push(actor);
    this.count++;
    this.bytes += bytes;
  }

  /** The events as one encoded list. */
  get input(): Uint8Array {
    return (this.#input ??= encodeList(this.#rest));
  }

  /** The actors as one encoded list, or no bytes. */
  get senders(): Uint8Array {
    if (!Array.isArray(this.#actors)) return this.#actors ?? UNDEFINED_PAYLOAD;
    return encodePayload(this.#actors.slice(-this.count), "senders");
  }

  get isPacked(): boolean {
    return this.#events === null;
  }

  /** Keeps only bytes of its own: objects take many times as much, and received bytes keep their whole frame alive. */
  pack(): void {
    this.#input = new Uint8Array(this.input);
    this.#actors &&= new Uint8Array(this.senders);
    this.#events = null;
    this.bytes = POST_BYTES + this.#input.length + (this.#actors?.length ?? 0) + bytesOfMeta(this.meta);
  }

  /** The oldest event. It is the reader's own, and null if the sender has garbled it. */
  get first(): unknown {
    return decoded(this.#list.at(-this.count));
  }

  /** Undefined if a node's own machine has sent the events. */
  get firstActor(): unknown {
    return this.#actorAt(-this.count);
  }

  /** Forgets so many of the oldest events. */
  skip(count: number): void {
    this.#events = this.#list;
    this.#input = null;
    this.#actorAt(0);
    this.count -= count;
  }

  /** Takes so many of the newest events away, and describes them. */
  cut(count: number, why: string): Loss {
    const loss = { ...this.lossOf(why), count };
    this.#events = this.#list.slice(0, -count);
    this.#input = null;
    if (Array.isArray(this.#actors)) this.#actors = this.#actors.slice(0, -count);
    this.count -= count;
    return loss;
  }

  get events(): readonly unknown[] {
    return this.#rest.map(decoded);
  }

  lossOf(why: string): Loss {
    const actor = this.#actorAt(-1);
    const type = typeOf(decoded(this.#list.at(-1)));
    return {
      target: this.address,
      type,
      count: this.count,
      why,
      sender: typeof actor === "string" ? actor : this.from,
    };
  }

  get #rest(): readonly unknown[] {
    const list = this.#list;
    return list.length === this.count ? list : list.slice(-this.count);
  }

  get #list(): unknown[] {
    if (this.#events !== null) return this.#events;
    const list = decodeOrNull(this.#input as Uint8Array);
    const isWhole = Array.isArray(list) && list.length === this.count;
    // Bytes in the place of an event would be taken for an encoded one.
    const isValid = isWhole && !list.some((event) => event instanceof Uint8Array);
    return (this.#events = isValid ? list : Array.from({ length: this.count }, () => null));
  }

  #actorAt(index: number): unknown {
    if (this.#actors instanceof Uint8Array) {
      const list = decodeOrNull(this.#actors);
      this.#actors = Array.isArray(list) && list.length === this.count ? list : [];
    }
    return this.#actors === null ? undefined : (this.#actors.at(index) ?? null);
  }
}

export function isEvents(message: Message | UnknownMessage): message is EventMessage {
  return message.kind === "command.event" || message.kind === "status.event";
}

/** A post with the header of another special post counts as that one, so that it passes the rules for it. */
export function hasReplies({ meta }: Post): boolean {
  if (meta === null || meta[REPLIES] === undefined) return false;
  return meta[DROPPED] === undefined && meta[ALIAS] === undefined && meta[MISSED] === undefined;
}

export function isQuestion({ meta }: Post): boolean {
  return meta !== null && meta[QUESTION] !== undefined;
}

export function typeOf(event: unknown): string {
  return textOf(propertyOf(event, "type") ?? "");
}

function decoded(event: unknown): unknown {
  return event instanceof Uint8Array ? decodeOrNull(event) : event;
}

/** An event that is encoded already is not encoded again. */
function encodeList(events: readonly unknown[]): Uint8Array {
  if (!events.some((event) => event instanceof Uint8Array)) return encodePayload(events, "events");
  const header = Uint8Array.of(LIST_16, events.length >>> 8, events.length & 0xff);
  const parts = events.map((event) => (event instanceof Uint8Array ? event : encodePayload(event, "event")));
  const { buffer, byteOffset, length } = Buffer.concat([header, ...parts]);
  return new Uint8Array(buffer, byteOffset, length);
}

function bytesOfMeta(meta: Meta | null): number {
  if (meta === null) return 0;
  return Object.entries(meta).reduce((bytes, [name, value]) => bytes + 64 + 2 * (name.length + value.length), 0);
}
