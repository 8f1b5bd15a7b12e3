/**
 * The way to other members: what all groups tell one of them in one turn is one frame.
 *
 * RA17. Every frame says with which founders and folders its sender knows the members. Nothing is taken from one that differs in
 *       the founders or in either's folder: whoever has lost its disk could vote twice, or forget what was committed.
 * RA22. No message is taken from a member of another history. Only a current answer to a probe, which only a member with a working
 *       majority gives, makes a member stop in favour of a history, or an empty member of a cluster with an id join one.
 */
import { areSame } from "../../../machines/raft/configuration.js";
import { type Contender, type History, prevails } from "../../../machines/raft/history.js";
import type { Body, Message } from "../../../machines/raft/messages.js";
import type { RaftMemberError } from "../../base/errors.js";
import { tryRead } from "../record-codec.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { UPGRADE_STEP } from "../../base/upgrade-step.js";
import { Reader } from "../../tree/protocol/reader.js";
import { raftSubject, senderId } from "../../tree/protocol/subjects.js";
import { Writer } from "../../tree/protocol/writer.js";
import type { Subscription } from "../../tree/transport/transport.js";
import { BODY, FLAG, NAME, wordOf } from "./codec.js";
import { failures } from "./failures.js";
import {
  clusterOf,
  contenderOf,
  describeCluster,
  diskOf,
  foundersOf,
  historyOf,
  type Identity,
  IDENTITY,
  withHistory,
} from "./identity.js";
import type { ResolvedRaftOptions } from "./options.js";
import { Probes } from "./probes.js";

export interface LinksPort {
  readonly options: ResolvedRaftOptions;
  /** Whether it has ever agreed on anything: of two that differ, the other one gives up. */
  readonly isEstablished: boolean;
  /** Whether it has stored no entry yet. */
  readonly isEmpty: boolean;
  /** Whether a majority has confirmed its presence lately. */
  readonly isConfirmed: boolean;
  /** Whether it is a majority by itself. */
  readonly isOnlyVoter: boolean;
  isRemoved(member: string): boolean;
  receive(group: string, message: Message): void;
  /** It knows of more folders. */
  met(identity: Identity): void;
  /** Something is to be done at the end of this turn. */
  stir(): void;
  /** Ends it, because the history of this other member prevails. */
  supersede(winner: string): void;
  fail(error: RaftMemberError): void;
}

/** `alive` answers a `probe`. `pong` and `removed` are answers, too. */
const KINDS = ["messages", "ping", "pong", "removed", "probe", "alive"] as const;
type Kind = (typeof KINDS)[number];

interface Frame {
  readonly format: number;
  readonly kind: Kind;
  readonly isEstablished: boolean;
  /** The sender's identity. */
  readonly card: Uint8Array;
  /** Null unless it is a `probe` or `alive`. */
  readonly nonce: number | null;
  readonly messages: readonly { readonly group: string; readonly term: number; readonly body: Body }[];
}

/** Rises with the wire version, so that members of releases that cannot run side by side form no majority. */
const FORMAT = 2;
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
  /** When the latest frame of another history came under each name. */
  readonly #rivalMs = new Map<string, number>();
  readonly #probes: Probes;
  /** When it next looks for another process of its own name. */
  #searchAtMs = -Infinity;
  #identity: Identity;
  #card: Uint8Array;

  constructor(port: LinksPort, identity: Identity) {
    const { transport, member } = port.options;
    this.#port = port;
    this.#identity = identity;
    this.#card = cardOf(identity);
    this.#probes = new Probes(port.options);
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

  /** Whether this member's latest frame was of another history. */
  isRival(member: string): boolean {
    return member !== this.#identity.member && (this.#rivalMs.get(member) ?? -Infinity) > this.heardMs(member);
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
    if (this.#subscription !== undefined) this.#searchOwnName();
  }

  ping(member: string): void {
    this.#publish(member, "ping");
  }

  close(): void {
    this.#subscription?.unsubscribe();
  }

  /** Two only voters of one name, each with a folder of its own, would send each other nothing else. */
  #searchOwnName(): void {
    const { clock, member, silenceMs } = this.#port.options;
    if (clock.now() < this.#searchAtMs) return;
    this.#searchAtMs = clock.now() + silenceMs;
    if (this.#port.isOnlyVoter) this.#probe(member);
  }

  #probe(member: string): void {
    const nonce = this.#probes.next(member);
    if (nonce !== null) this.#publish(member, "probe", [bytesOf(nonce)]);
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
    const frame = tryRead(reader, bytes, readFrame);
    if (frame === null || (from === options.member && frame.nonce === null))
      return this.#complain(`cannot read what ${from} sends; is it of a newer version?`);
    if (frame.format !== FORMAT)
      return this.#complain(
        `rejects ${from}, whose frames have version ${frame.format}, not ${FORMAT}; ${UPGRADE_STEP}`,
      );
    const isKnown = this.#cards.get(from)?.equals(frame.card) === true;
    const other = isKnown ? null : tryRead(reader, frame.card, () => IDENTITY.read(reader));
    if (other?.member === from && historyOf(other)?.id !== historyOf(this.#identity)?.id)
      return this.#receiveForeign(other, frame); // RA22
    if (other?.member === options.member && !knows(this.#identity, other))
      this.#complain(
        `also runs with another folder, as a separate cluster; stop one, and give a new member a new name`,
      );
    if (frame.nonce !== null) return;
    if (this.#port.isRemoved(from)) return this.#reject(from, frame, "removed");
    if (!isKnown && !(other?.member === from && this.#admits(other, frame))) return this.#reject(from, frame); // RA17
    if (frame.kind === "removed") return this.#port.fail(failures.removed(options));
    if (frame.kind === "ping") this.#publish(from, "pong");
    this.#heardMs.set(from, options.clock.now());
    for (const { group, term, body } of frame.messages)
      this.#port.receive(group, { from, to: options.member, term, body });
    this.#port.stir();
  }

  /** The answer shows the sender this member's identity. */
  #reject(from: string, { kind }: Frame, answer: "pong" | "removed" = "pong"): void {
    if (kind === "messages" || kind === "ping") this.#publish(from, answer);
  }

  #receiveForeign(other: Identity, frame: Frame): void {
    const [own, theirs] = [contenderOf(this.#identity), contenderOf(other)];
    if (theirs === null) this.#receiveWithoutHistory(other, frame);
    else if (own !== null) this.#contend(other.member, frame, { own, theirs });
    else if (!this.#hasSameCluster(other) || !this.#hasSameFounders(other, frame)) this.#reject(other.member, frame);
    else if (this.#port.isEmpty) this.#join(other.member, frame, theirs.history);
    else if (this.#hasSameDisks(other)) this.#noteRival(other.member);
  }

  /** The sender is empty and wants to join, or belongs to a cluster that formed from empty folders. */
  #receiveWithoutHistory(other: Identity, frame: Frame): void {
    const isSameCluster = this.#hasSameCluster(other);
    if (isSameCluster && frame.isEstablished) this.#noteRival(other.member);
    if (isSameCluster && this.#port.isConfirmed) this.#answerProbe(other.member, frame);
    this.#reject(other.member, frame);
  }

  #join(from: string, frame: Frame, history: History): void {
    if (!this.#isAlive(frame)) return this.#probe(from);
    // The disks that it has met so far were not of this history.
    const disks = this.#identity.disks.filter(({ member }) => member === this.#identity.member);
    this.#cards.clear();
    this.#become(withHistory({ ...this.#identity, disks }, history));
  }

  #contend(from: string, frame: Frame, { own, theirs }: { readonly own: Contender; readonly theirs: Contender }): void {
    if (this.#isAlive(frame) && prevails(theirs, own)) return this.#port.supersede(from);
    this.#noteRival(from);
    if (this.#port.isConfirmed || this.#port.isOnlyVoter) this.#answerProbe(from, frame);
    if (frame.kind !== "alive") this.#probe(from);
  }

  #answerProbe(from: string, { kind, nonce }: Frame): void {
    if (kind === "probe" && nonce !== null) this.#publish(from, "alive", [bytesOf(nonce)]);
  }

  #isAlive({ kind, nonce }: Frame): boolean {
    return kind === "alive" && nonce !== null && this.#probes.isCurrent(nonce); // RA22
  }

  #noteRival(member: string): void {
    this.#rivalMs.set(member, this.#port.options.clock.now());
    this.#complain(
      `rejects ${member}, whose data comes from another "restore", "raft recover" or "raft init"; "fractal-tree raft status" shows which cluster continues; start the members of the other one with new, empty folders, and keep their old ones`,
    );
  }

  #admits(other: Identity, frame: Frame): boolean {
    if (!this.#hasSameCluster(other) || !this.#hasSameFounders(other, frame) || !this.#hasSameDisks(other))
      return false;
    this.#cards.set(other.member, Buffer.from(frame.card));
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
    this.#become({ ...this.#identity, disks: [...this.#identity.disks.filter(isCurrent), ...news] });
  }

  #become(identity: Identity): void {
    this.#identity = identity;
    this.#card = cardOf(identity);
    this.#port.met(identity);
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

function bytesOf(nonce: number): Uint8Array {
  writer.int(nonce);
  return writer.take().slice();
}

function readFrame(): Frame {
  const format = reader.uint();
  const [kind, isEstablished, card] = [KIND.read(reader), FLAG.read(reader), reader.bin()];
  const nonce = kind === "probe" || kind === "alive" ? reader.uint() : null;
  const messages: Frame["messages"][number][] = [];
  while (!reader.isAtEnd) messages.push({ group: NAME.read(reader), term: reader.uint(), body: BODY.read(reader) });
  return { format, kind, isEstablished, card, nonce, messages };
}
