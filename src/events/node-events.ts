/**
 * A node's part in the events of other threads: its lines to other processes, and the posts that it keeps for them. It is
 * made for the first such post.
 *
 * NEV1. A post from another thread is in this node's care. It goes on at once, or waits in the lane of its sender and target.
 * NEV2. A child speaks only for its own subtree, and gives back only what was meant for that.
 * NEV3. A stop waits for the posts that the node has accepted, and for the acknowledgement of those that it has sent.
 * NEV4. At its end, the node gives each post that still waits to a process that goes on: back towards its sender, or else to
 *       the parent. The posts between two machines that end with the node are a part of its memory, and are dropped.
 * NEV5. A post still holds back the news of its sender's end when a pool leaves it to a parent that goes on (CHN2).
 */
import { keep, lastPostsMax, type Size } from "../../machines/events/line.js";
import type { PeriodEnd } from "../../machines/node/hindrance.js";
import { hasRoomForRefusal, whyFull } from "../../machines/events/waiting.js";
import { runDetached } from "../base/async-context.js";
import { ALIAS, MACHINE_SEND, MISSED } from "../tree/protocol/machine-events.js";
import type { EventMessage, LineMessage, WaitingMessage } from "../tree/protocol/messages.js";
import { isWithin, lastToken, pathBelow, splitTarget } from "../tree/protocol/path.js";
import { hasReplies, type Hindrance, Post, POST_EVENTS_MAX } from "../tree/protocol/post.js";
import { isRefusal } from "../tree/protocol/reply.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import type { LineEnd } from "../tree/node/core/line-end.js";
import { addServiceToCore } from "../tree/node/core/services.js";
import { waitUntil } from "../tree/node/ending/shutdown.js";
import { isConfinedChild } from "../confinement/confinement.js";
import { lossLog, type PoolNode, postKeeper, type PostKeeper } from "./event-node.js";
import { AliasedEvents, replicaOf } from "./aliased-events.js";
import { EventLine, type EventLinePort } from "./event-line.js";
import { noteCameBack } from "./exited-receivers.js";
import { Lane, type LanePort } from "./lane.js";
import { dropPosts, isNotice, logNotice } from "./losses.js";
import { admit, awaitDocument, type Passage, passOn, route, sendDocument } from "./route.js";
import { Wakers } from "./wakers.js";
import type { NodeParts } from "../tree/node/node-parts.js";

/** How a post has come to this node. */
interface Arrival extends Passage {
  readonly line: EventLine;
  readonly minSyncVersion: number;
}

interface KeptArrival extends Arrival, Size {
  readonly path: string;
}

export class NodeEvents implements PostKeeper, EventLinePort, LanePort<Post> {
  readonly node: NodeParts;
  readonly isCounted = true;
  /** Of a pool that one member serves: the member that has got the latest post. */
  lastMember: ChildLink | null = null;
  /** Of a node with `authorize`: the latest senders whose posts it has been asked about. Only those get notices. */
  readonly senders = new Map<string, true>();
  /** By the peer's path, oldest process first. */
  readonly #lines = new Map<string, EventLine[]>();
  readonly #lanes = new Map<string, Lane>();
  readonly #arrivals = new Map<Post, KeptArrival>();
  /** The `release` of each post that a pool has left to this node (NEV5). */
  readonly #inherited = new Map<Post, () => void>();
  /** By the peer's path. */
  readonly #awaitingSession = new Map<string, Wakers>();
  #aliased: AliasedEvents | null = null;
  #number = 0;

  constructor(node: NodeParts) {
    this.node = node;
    const { core } = node;
    addServiceToCore(core, {
      drain: () => waitUntil(core, () => !this.delaysStop()),
      isAtRest: () => !this.delaysStop(),
    });
  }

  get aliased(): AliasedEvents {
    return (this.#aliased ??= new AliasedEvents(this.node, passOn));
  }

  /** The posts that wait in this node's lanes. */
  get posts(): readonly Post[] {
    return [...this.#lanes.values()].flatMap(({ posts }) => posts);
  }

  /** Whether a peer has said that it keeps posts which came from this node, or such posts still seek their singleton. */
  get isPaused(): boolean {
    if (this.#aliased?.isSeeking === true) return true;
    return [...this.#lines.values()].flat().some(({ state }) => state.pauses.size > 0);
  }

  // Lines

  nextNumber(): number {
    return ++this.#number;
  }

  /** Call it only while the end has a session. */
  lineOf(end: LineEnd): EventLine {
    if (end.events !== null) return end.events as EventLine;
    const lines = this.#lines.get(end.peerPath) ?? [];
    let line = lines.find(({ boot, isOpen }) => boot === end.peerBoot && !isOpen);
    if (line === undefined) lines.push((line = new EventLine(this, end)));
    this.#lines.set(end.peerPath, lines);
    line.attach(end);
    return line;
  }

  /** Sends a post as a message. The older process of a handover may still give back earlier ones. */
  transmit(end: LineEnd, post: Post, minSyncVersion: number): Hindrance | undefined {
    const line = this.lineOf(end);
    const hindrance = line.hindranceFor(post);
    if (hindrance !== undefined) return hindrance;
    const lines = this.#lines.get(line.peer) as EventLine[];
    if (lines.length > 1 && !hasReplies(post) && lines.some((other) => other !== line && other.mayReturn(post.path)))
      return { kind: "busy", why: `${line.peer} is being replaced`, isOfStop: true };
    line.send(post, minSyncVersion);
    post.hasLeftThread = true;
    return undefined;
  }

  forget(line: EventLine): void {
    const others = this.#lines.get(line.peer)?.filter((each) => each !== line) ?? [];
    if (others.length === 0) this.#lines.delete(line.peer);
    else this.#lines.set(line.peer, others);
  }

  /** Call it when a session is opened, and when a child becomes ready. */
  opened(end: LineEnd): void {
    const link = end === this.node.uplink ? null : (end as ChildLink);
    for (const line of this.#lines.get(end.peerPath) ?? []) {
      if (line.boot !== end.peerBoot && !line.isOpen) line.giveUp();
      if (line.boot !== end.peerBoot || end.channel === null) continue;
      if (this.lineOf(end) === line && link?.isAttached !== false) line.repeat(() => sendDocument(this.node, link));
    }
    this.#awaitingSession.get(end.peerPath)?.wakeSoon(this.node.core.options.clock);
    this.#awaitingSession.delete(end.peerPath);
  }

  /** Returns a `whenOver` for the next call of `opened` with this peer. */
  whenOpened(peer: string): NonNullable<Hindrance["whenOver"]> {
    return (wake) => {
      const wakers = this.#awaitingSession.get(peer) ?? new Wakers();
      this.#awaitingSession.set(peer, wakers);
      const cancel = wakers.add(wake);
      return () => {
        cancel();
        if (wakers.isEmpty && this.#awaitingSession.get(peer) === wakers) this.#awaitingSession.delete(peer);
      };
    };
  }

  // What peers say. `link` is null for the parent.

  hear(link: ChildLink | null, message: EventMessage | WaitingMessage | LineMessage): void {
    const line = this.lineOf(link ?? (this.node.uplink as LineEnd));
    if (message.kind === "command.event" || message.kind === "status.event") this.#receive(link, line, message);
    else if (message.kind === "command.line" || message.kind === "status.line") line.hearLine(message);
    else line.hearWaiting(message);
  }

  #receive(link: ChildLink | null, line: EventLine, message: EventMessage): void {
    const { node } = this;
    const { core } = node;
    const post = Post.of(message, core.now());
    if (!this.#isPossible(link, post, message)) return core.drop(link?.id ?? "parent", "events of another node"); // NEV2
    if (node.takesNothingMore) return line.refuse();
    const isConfined = isConfinedChild(core, link);
    if (isConfined) post.untilMs = Math.min(post.untilMs, core.now() + core.options.commandTimeoutMs);
    line.state.isPeerConfined = isConfined;
    if (!line.takes(message, post)) return;
    if (link !== null) noteCameBack(link, post);
    // It may name any sender, who would get the notice.
    if (isConfined && message.isReturned) post.log = lossLog.need(node);
    if (message.input.length === 0)
      return dropPosts(node, [post], { why: "it is larger than what the transport carries" });
    if (message.isReturned) {
      // Its own events would reach other members under any name.
      if (isConfined && post.isForPool) return dropPosts(node, [post], { why: `${line.peer} has stopped` });
      // It may be a predecessor's. With more restarts than this machine's, the parent would take that one for crashed.
      if (post.from === core.path) post.restarts = Math.min(post.restarts, core.machine?.restarts ?? 0);
      return line.hearReturned(post);
    }
    if (message.waitMs === 0) return dropPosts(node, [post], { why: "it has waited too long on its way" });
    const arrival: Arrival = { line, minSyncVersion: message.minSyncVersion, release: undefined };
    if (admit(node, link, post, arrival)) runDetached(() => this.#accept(post, arrival));
  }

  #isPossible(link: ChildLink | null, post: Post, { isReturned }: EventMessage): boolean {
    const { path, from, count } = post;
    if (count < 1 || count > POST_EVENTS_MAX || path === "" || from === "") return false;
    if (link === null) return isWithin(this.node.core.path, isReturned ? from : path);
    if (isReturned) return isWithin(link.path, path) && (!post.isForPool || (this.node.isPool && path === link.path));
    const replica = post.meta?.[MISSED] === undefined ? replicaOf(post) : null;
    return isWithin(link.path, from) && isWithin(link.path, replica ?? from) && !post.isForPool;
  }

  /** NEV1 */
  #accept(post: Post, arrival: Arrival): void {
    const { node } = this;
    if (node.takesWork && node.closedUntilMs === null) post.acceptedBy = node;
    const known = this.laneOf(post);
    const hindrance = known?.hindranceFor(post) ?? this.#tryArrival(post, arrival);
    if (hindrance === undefined) return arrival.release?.();
    post.pack();
    const { path, count, bytes } = post;
    const lane = known ?? this.laneOf(post) ?? new Lane(this, keyOf(post));
    lane.noteAdded(count);
    const why = whyFull(lane) ?? (keep(arrival.line.state, path, post) ? null : "too many events wait on its way");
    if (why !== null) {
      arrival.release?.();
      return dropPosts(node, [post], { why });
    }
    this.#arrivals.set(post, { ...arrival, path, count, bytes });
    lane.push(post);
    if (this.#lanes.get(lane.key) === lane) return arrival.line.tellHindered(path, hindrance);
    this.#lanes.set(lane.key, lane);
    lane.hinder(hindrance);
  }

  #tryArrival(post: Post, { line, minSyncVersion }: Arrival): Hindrance | undefined {
    const { node } = this;
    // A new process of the parent restarts the versions of its documents.
    const needsDocument = minSyncVersion > 0 && line.boot === node.uplink?.parentBoot;
    const hindrance = (needsDocument ? awaitDocument(node, minSyncVersion) : undefined) ?? this.#route(post);
    if (post.hasLeftThread) line.relayed();
    return hindrance;
  }

  /** A notice does not wait for a sender that is gone, because it would be lost with this node. */
  #route(post: Post): Hindrance | undefined {
    const hindrance = route(this.node, post);
    return hindrance?.kind === "absent" && isNotice(post) ? logNotice(this.node, post) : hindrance;
  }

  // Lanes

  laneOf(post: Post): Lane | undefined {
    return this.#lanes.size === 0 ? undefined : this.#lanes.get(keyOf(post));
  }

  /** Sends a post that this node has made. */
  send(post: Post): void {
    const lane = this.laneOf(post) ?? this.#open(post);
    const why = whyFull(lane);
    if (why === null || (hasReplies(post) && isRefusal(post.first) && hasRoomForRefusal(lane))) lane.push(post);
    else dropPosts(this.node, [post], { why });
  }

  /** Takes posts that have come back, oldest first. */
  putBack(posts: readonly Post[]): void {
    const { node } = this;
    if (node.takesNothingMore) return dropPosts(node, posts, { why: "its target has stopped", isOfStop: true });
    for (const post of posts.toReversed()) {
      post.pack();
      post.hasLeftThread = false;
      post.acceptedBy = node.takesWork ? node : null;
      (this.laneOf(post) ?? this.#open(post)).unshift([post]);
    }
  }

  /** Takes the posts of one of the node's outboxes for one target, right before `leave`. */
  takeOver(posts: readonly Post[], hindrance: Hindrance | null): void {
    for (const post of posts) {
      const lane = this.laneOf(post) ?? new Lane(this, keyOf(post));
      this.#lanes.set(lane.key, lane);
      lane.hindrance ??= hindrance;
      lane.push(post);
    }
  }

  /** Takes a member's post for this node's machine from a pool that ends (NEV5). */
  inherit(pool: ChildLink, post: Post, release: () => void): void {
    const { node } = this;
    if (!admit(node, pool, post, { release: undefined })) return release();
    post.acceptedBy = node.takesWork ? node : null;
    this.#inherited.set(post, release);
    this.send(post);
    if (this.laneOf(post)?.posts.at(-1) !== post) this.finished(post);
  }

  #open(post: Post): Lane {
    const lane = new Lane(this, keyOf(post));
    this.#lanes.set(lane.key, lane);
    this.schedule(lane);
    return lane;
  }

  pass(post: Post): Hindrance | undefined {
    const arrival = this.#arrivals.get(post);
    return arrival === undefined ? this.#route(post) : this.#tryArrival(post, arrival);
  }

  finished(post: Post): void {
    this.#inherited.get(post)?.();
    this.#inherited.delete(post);
    const arrival = this.#arrivals.get(post);
    if (arrival === undefined) return;
    this.#arrivals.delete(post);
    arrival.release?.();
    arrival.line.release(arrival.path, arrival);
  }

  hindered(lane: Lane, hindrance: Hindrance): void {
    const arrival = this.#arrivals.get(lane.posts.at(-1) as Post);
    if (arrival === undefined) return;
    arrival.line.tellHindered(arrival.path, hindrance);
    lane.noteAddedBehind(arrival.line.state.kept.get(arrival.path)?.addedCount ?? 0);
  }

  periodEnded({ posts }: Lane, end: PeriodEnd): void {
    const arrival = this.#arrivals.get(posts.at(-1) as Post);
    arrival?.line.tellPeriodEnd(arrival.path, end);
  }

  schedule(lane: Lane): void {
    this.node.core.options.clock.defer(() => runDetached(() => lane.run()));
  }

  emptied(lane: Lane): void {
    if (this.#lanes.get(lane.key) === lane) this.#lanes.delete(lane.key);
  }

  // The end

  /** Whether a stop waits for kept posts: for any, or for those with this target (NEV3). */
  delaysStop(target?: string): boolean {
    for (const lane of this.#lanes.values())
      if (lane.delaysStop && (target === undefined || lane.posts[0]?.path === target)) return true;
    return target === undefined && this.#aliased?.isReturning === true;
  }

  /** Returns a test of whether the node may end (NEV3). */
  lastWait(): () => boolean {
    const lines = (): readonly EventLine[] => Array.from(this.#lines.values()).flat();
    for (const line of lines()) line.askForAck();
    return () => !this.delaysStop() && !lines().some((line) => line.delaysStop);
  }

  /** Tries the lanes that would be tried at the end of this event-loop iteration. */
  flush(): void {
    for (const lane of this.#lanes.values()) if (lane.hindrance === null) lane.run();
  }

  /** Call it right before the node tells its parent and children that it has ended (ELN1). */
  leave(): void {
    for (const lane of this.#lanes.values()) {
      const { why = `${this.node.core.path} has stopped`, isOfStop } = lane.hindrance ?? {};
      const posts = lane.take(Infinity);
      lane.hindrance = { kind: "absent", why };
      const sendable = lastPostsMax(posts);
      const lost = posts.filter((post, index) => !this.#handOver(post, { mayGoOn: index < sendable }));
      dropPosts(this.node, lost, { why, isOfStop });
    }
    for (const lines of this.#lines.values()) for (const line of lines) line.leave();
    // Their pauses stay, so that the peers send nothing before they have all of these posts.
    for (const { release } of this.#arrivals.values()) release?.();
    this.#arrivals.clear();
    this.#inherited.clear();
  }

  /** Returns whether a neighbour has got the post (NEV4). */
  #handOver(post: Post, { mayGoOn }: { readonly mayGoOn: boolean }): boolean {
    const { core, uplink, rest, work } = this.node;
    const { from, path, meta } = post;
    if (this.#arrivals.get(post)?.line.giveBack(post) === true) return true;
    const isOfAlias = meta?.[ALIAS] !== undefined || meta?.[MISSED] !== undefined;
    if (!core.isLeaving || isOfAlias || isNotice(post)) return false;
    if (work.isAlias(path, MACHINE_SEND)) return mayGoOn && !hasReplies(post) && this.#handOverGuess(post);
    if (rest.endsWithNode(from) && rest.endsWithNode(path)) return false;
    if (this.#bequeath(post)) return true;
    const below = pathBelow(core.path, from);
    const towardsSender = below === null ? uplink : this.node.children.get(splitTarget(below).childId);
    if (towardsSender?.channel?.isFullPeer === true && this.lineOf(towardsSender).giveBack(post)) return true;
    const line = uplink?.channel ? this.lineOf(uplink) : null;
    if (line?.takesLastPosts !== true) return false;
    if (isWithin(core.path, path)) return line.giveBack(post);
    if (mayGoOn) line.send(post, 0);
    return mayGoOn;
  }

  /** Returns whether this node is a pool, and its parent has got the post (NEV5). */
  #bequeath(post: Post): boolean {
    const release = this.#arrivals.get(post)?.release;
    if (release === undefined || !this.node.isPool) return false;
    const { parent, core } = this.node as PoolNode;
    const link = parent.children.get(lastToken(core.path));
    if (link === undefined || parent.core.isLeaving || parent.takesNothingMore) return false;
    this.#arrivals.delete(post);
    postKeeper.need(parent).inherit(link, post, release);
    return true;
  }

  #handOverGuess(post: Post): boolean {
    const { uplink } = this.node;
    const line = uplink?.channel ? this.lineOf(uplink) : null;
    return line?.takesLastPosts === true && this.aliased.handOver(post, () => line.send(post, 0));
  }

  /** Call it at the node's end, while its sessions are still open. */
  close(): void {
    for (const line of Array.from(this.#lines.values()).flat()) line.close();
  }
}

/** The posts that a replica sends to a singleton keep their order among all senders (aliased-events.ts). */
function keyOf(post: Post): string {
  return `${post.meta?.[ALIAS] === undefined ? post.from : `via ${replicaOf(post)}`} ${post.path}`;
}
