/**
 * Turns the frames that a tap gets into the messages that it shows. A tap gets a frame before the session does. Without
 * this, a retransmitted call would look like a second call, a repeated post like new events, and a large post like none.
 */
import { rememberLatest } from "../../base/remember-latest.js";
import type { EventMessage, Message, Part, UnknownMessage } from "../../tree/protocol/messages.js";
import { isLeadingPart, isPart, PartJoiner, withoutParts } from "../../tree/protocol/parts.js";
import { isEvents } from "../../tree/protocol/post.js";
import { bootOfSender } from "./message-summary.js";
import { SeenNumbers } from "./seen-numbers.js";

const REMEMBERED_MAX = 10_000;
/** The links on which parts are collected at one time. A peer may die between two parts. */
const JOINS_MAX = 16;

export interface ShownMessage {
  readonly message: Message;
  /** This tap has seen it before: in this session or, if it is a post, in an earlier one. */
  readonly isRepeated: boolean;
}

interface Join {
  readonly joiner: PartJoiner;
  nextSeq: number;
}

export class ShownMessages {
  readonly #earlierBootOf: (path: string) => string | undefined;
  /** By path. Each process of a path numbers its posts from 1. */
  readonly #boots = new Map<string, string>();
  readonly #seenPosts = new Map<string, true>();
  /** By the sender and its sequence. */
  readonly #seenNumbers = new Map<string, SeenNumbers>();
  /** By link. */
  readonly #joins = new Map<string, Join>();

  /** A tap that starts later than its node has missed handshakes, and must pass `earlierBootOf`. */
  constructor(earlierBootOf: (path: string) => string | undefined = () => undefined) {
    this.#earlierBootOf = earlierBootOf;
  }

  /** A split message appears once. Only a post has its body then, and only if its parts have come in order. */
  of(from: string, to: string, messages: readonly (Message | UnknownMessage)[], session = ""): readonly ShownMessage[] {
    const shown: ShownMessage[] = [];
    for (const carried of messages) {
      const isRetransmitted = carried.seq !== 0 && this.#isRetransmitted(from, session, carried.seq);
      const message = isPart(carried) ? this.#join(`${from} ${to}`, carried) : carried;
      if (message === undefined || message.kind === "unknown") continue;
      const boot = message.kind === "ready.announce" || message.kind === "init.open" ? bootOfSender(message) : null;
      if (boot !== null) rememberLatest(this.#boots, from, boot, REMEMBERED_MAX);
      const isRepeated = isEvents(message) ? this.#isRepeatedPost(from, to, message) : isRetransmitted;
      shown.push({ message, isRepeated });
    }
    return shown;
  }

  #join(link: string, part: Part): Message | UnknownMessage | undefined {
    if (part.offset === 0)
      rememberLatest(this.#joins, link, { joiner: new PartJoiner(), nextSeq: part.seq }, JOINS_MAX);
    const known = this.#joins.get(link);
    // The parts of two messages must not be joined: data could be read as a type.
    const join = known?.nextSeq === part.seq ? known : undefined;
    if (isLeadingPart(part)) {
      if (join === undefined) return undefined;
      join.joiner.add(part);
      join.nextSeq++;
      return undefined;
    }
    this.#joins.delete(link);
    const [head] = withoutParts([part]);
    return head !== undefined && isEvents(head) ? (join?.joiner.add(part) ?? head) : head;
  }

  #isRetransmitted(from: string, session: string, seq: number): boolean {
    // A process has one sequence of broadcasts, and repeats a broadcast in the session of each child that has missed it.
    const key = seq < 0 ? `${from} broadcasts of ${this.#bootOf(from)}` : `${from} ${session}`;
    const seen = this.#seenNumbers.get(key) ?? new SeenNumbers();
    rememberLatest(this.#seenNumbers, key, seen, REMEMBERED_MAX);
    const number = Math.abs(seq);
    if (seen.has(number)) return true;
    seen.add(number);
    return false;
  }

  #isRepeatedPost(from: string, to: string, post: EventMessage): boolean {
    // A hop within the thread has no number, and is shown only once.
    if (post.number === 0) return false;
    // In a handover two processes have one path, so the number alone may mislead.
    const key = [from, to, this.#bootOf(from), post.number, post.from, post.path, post.count].join(" ");
    const isRepeated = this.#seenPosts.has(key);
    rememberLatest(this.#seenPosts, key, true, REMEMBERED_MAX);
    return isRepeated;
  }

  #bootOf(path: string): string {
    const boot = this.#boots.get(path) ?? this.#earlierBootOf(path) ?? "";
    rememberLatest(this.#boots, path, boot, REMEMBERED_MAX);
    return boot;
  }
}
