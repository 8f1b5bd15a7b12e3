/**
 * The way to other members: what all groups tell one of them in one turn is one frame.
 *
 * RA17. Every frame says with which founders and folders its sender knows the members. Nothing is taken from one that differs in
 *       the founders or in either's folder: whoever has lost its disk could vote twice, or forget what was committed.
 */
import { areSame } from "../../machines/raft/configuration.js";
import type { Body, Message } from "../../machines/raft/messages.js";
import type { RaftMemberError } from "../errors.js";
import { codeOf, textOf } from "../mishaps.js";
import { Reader, UNREADABLE } from "../protocol/reader.js";
import { raftSubject, senderId } from "../protocol/subjects.js";
import { Writer } from "../protocol/writer.js";
import type { Subscription } from "../transport/transport.js";
import { BODY, FLAG, NAME, wordOf } from "./codec.js";
import { failures } from "./failures.js";
import { clusterOf, describeCluster, diskOf, foundersOf, type Identity, IDENTITY } from "./identity.js";
import type { ResolvedRaftOptions } from "./options.js";

export interface LinksPort {
  readonly options: ResolvedRaftOptions;
  /** Whether it has ever agreed on anything: of two that differ, the other one gives up. */
  readonly isEstablished: boolean;
  isRemoved(member: string): boolean;
  receive(group: string, message: Message): void;
  /** It knows of more folders. */
  met(identity: Identity): void;
  /** Something is to be done at the end of this turn. */
  stir(): void;
  fail(error: RaftMemberError): void;
}

/** `pong` and `removed` are never answered. */
const KINDS = ["messages", "ping", "pong", "removed"] as const;
type Kind = (typeof KINDS)[number];

interface Frame {
  readonly kind: Kind;
  readonly isEstablished: boolean;
  /** The sender's identity. */
  readonly card: Uint8Array;
  readonly messages: readonly { readonly group: string; readonly term: number; readonly body: Body }[];
}

const FORMAT = 1;
const KIND = wordOf(KINDS);
/** Complaints that are remembered, so that each is made once. */
const COMPLAINTS_MAX = 64;

const writer = new Writer();
const reader = new Reader();

export class Links {
  readonly #port: LinksPort;
  readonly #subscription: Subscription | undefined;
  readonly #outgoing = new Map<string, { readonly parts: Uint8Array[]; bytes: number }>();
  /** The latest card of each that was found good. */
  readonly #cards = new Map<string, Buffer>();
  readonly #heardMs = new Map<string, number>();
  readonly #complaints = new Set<string>();
  #identity: Identity;
  #card: Uint8Array;

  constructor(port: LinksPort, identity: Identity) {
    const { transport, member } = port.options;
    this.#port = port;
    this.#identity = identity;
    this.#card = cardOf(identity);
    this.#subscription = transport?.subscribe(raftSubject(transport, { to: member, from: "*" }), (bytes, subject) =>
      this.#receive(senderId(subject), bytes),
    );
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** When the latest good frame of this member came, milliseconds. */
  heardMs(member: string): number {
    return this.#heardMs.get(member) ?? -Infinity;
  }

  send(group: string, { to, term, body }: Message): void {
    writer.text(group);
    writer.int(term);
    BODY.write(writer, body);
    const part = writer.take();
    let frame = this.#outgoing.get(to);
    if (frame !== undefined && frame.bytes + part.length > this.#port.options.settings.batchBytes) {
      this.#publish(to, "messages", frame.parts);
      frame = undefined;
    }
    if (frame === undefined) this.#outgoing.set(to, (frame = { parts: [], bytes: 0 }));
    frame.parts.push(part);
    frame.bytes += part.length;
  }

  flush(): void {
    for (const [to, { parts }] of this.#outgoing) this.#publish(to, "messages", parts);
    this.#outgoing.clear();
  }

  ping(member: string): void {
    this.#publish(member, "ping");
  }

  close(): void {
    this.#subscription?.unsubscribe();
  }

  #publish(to: string, kind: Kind, parts: readonly Uint8Array[] = []): void {
    const { transport, member } = this.#port.options;
    if (transport === null) return;
    writer.int(FORMAT);
    KIND.write(writer, kind);
    FLAG.write(writer, this.#port.isEstablished);
    writer.bin(this.#card);
    for (const part of parts) writer.raw(part);
    try {
      transport.publish(raftSubject(transport, { to, from: member }), writer.take());
    } catch (error) {
      if (codeOf(error) === "TRANSPORT_CLOSED") this.#port.fail(failures.cutOff(this.#port.options));
      else this.#complain(`cannot send to ${to}: ${textOf(error)}`);
    }
  }

  #receive(from: string, bytes: Uint8Array): void {
    const { options } = this.#port;
    const frame = from === options.member ? null : decode(bytes, readFrame);
    if (frame === null) return this.#complain(`cannot read what ${from} sends; is it of a newer version?`);
    const isAnswer = frame.kind === "pong" || frame.kind === "removed";
    const isRemoved = this.#port.isRemoved(from);
    if (isRemoved || !this.#admits(from, frame)) {
      return isAnswer ? undefined : this.#publish(from, isRemoved ? "removed" : "pong"); // RA17
    }
    if (frame.kind === "removed") return this.#port.fail(failures.removed(options));
    if (frame.kind === "ping") this.#publish(from, "pong");
    this.#heardMs.set(from, options.clock.now());
    for (const { group, term, body } of frame.messages)
      this.#port.receive(group, { from, to: options.member, term, body });
    this.#port.stir();
  }

  #admits(from: string, frame: Frame): boolean {
    if (this.#cards.get(from)?.equals(frame.card) === true) return true;
    const other = decode(frame.card, () => IDENTITY.read(reader));
    if (other?.member !== from || !this.#hasSameCluster(other)) return false;
    if (!this.#hasSameFounders(other, frame) || !this.#hasSameDisks(other)) return false;
    this.#cards.set(from, Buffer.from(frame.card));
    this.#learn(other);
    return true;
  }

  /** Checked first: what a member of another cluster knows of founders and disks must not end this member. */
  #hasSameCluster(other: Identity): boolean {
    const [own, theirs] = [clusterOf(this.#identity), clusterOf(other)];
    if (own === theirs) return true;
    this.#complain(
      `of ${describeCluster(own)} rejects ${other.member} of ${describeCluster(theirs)}; stop the members of the older cluster, and keep their folders`,
    );
    return false;
  }

  #hasSameFounders(other: Identity, { isEstablished }: Frame): boolean {
    const [member, founders] = [other.member, foundersOf(other)];
    if (areSame(other.founders, this.#identity.founders)) return true;
    const givesUp = isEstablished && !this.#port.isEstablished;
    if (givesUp) this.#port.fail(failures.otherFounders(this.#port.options, `member ${member}`, founders));
    else this.#complain(`refuses ${member}, whose "members" are ${JSON.stringify(founders)}; give all the same list`);
    return false;
  }

  #hasSameDisks(other: Identity): boolean {
    if (!knows(this.#identity, other)) this.#complain(`refuses ${other.member}, which has lost its disk; replace it`);
    else if (knows(other, this.#identity)) return true;
    else this.#port.fail(failures.lostDisk(this.#port.options));
    return false;
  }

  #learn(other: Identity): void {
    const isCurrent = ({ member }: { readonly member: string }): boolean => !this.#port.isRemoved(member);
    const news = other.disks.filter(({ member }) => diskOf(this.#identity, member) === undefined).filter(isCurrent);
    if (news.length === 0) return;
    this.#identity = { ...this.#identity, disks: [...this.#identity.disks.filter(isCurrent), ...news] };
    this.#card = cardOf(this.#identity);
    this.#port.met(this.#identity);
  }

  #complain(what: string): void {
    if (this.#complaints.has(what) || this.#complaints.size === COMPLAINTS_MAX) return;
    this.#complaints.add(what);
    this.#port.options.onWarning(new Error(`Raft member ${this.#identity.member} ${what}`));
  }
}

/** Whether the one has never met the other with another folder. */
function knows(one: Identity, other: Identity): boolean {
  const disk = diskOf(one, other.member);
  return disk === undefined || disk === diskOf(other, other.member);
}

function cardOf(identity: Identity): Uint8Array {
  IDENTITY.write(writer, identity);
  return writer.take().slice();
}

/** Null for what cannot be read. */
function decode<Value>(bytes: Uint8Array, read: () => Value): Value | null {
  reader.open(bytes);
  try {
    return read();
  } catch (error) {
    if (error === UNREADABLE) return null;
    throw error;
  } finally {
    reader.close();
  }
}

function readFrame(): Frame | null {
  if (reader.uint() !== FORMAT) return null;
  const [kind, isEstablished, card] = [KIND.read(reader), FLAG.read(reader), reader.bin()];
  const messages: Frame["messages"][number][] = [];
  while (!reader.isAtEnd) messages.push({ group: NAME.read(reader), term: reader.uint(), body: BODY.read(reader) });
  return { kind, isEstablished, card, messages };
}
