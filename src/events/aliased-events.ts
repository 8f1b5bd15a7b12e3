/**
 * Sends the posts for `shop.feed` to `shop.replicas.<leader>.feed`, for a replica and the nodes below it. Nothing answers a
 * post, so the replica learns of a move from a post that comes back. As for calls (`routing/singleton-aliases.ts`), a post
 * for an id that it has neither declared nor resolved is a _guess_: it goes to the root first.
 *
 * A _stream_ is the numbered posts of one replica for one target, as long as they go to one destination. Each sender's
 * guesses are a stream of their own, because a rule may reject one sender and let the next one pass.
 *
 * ALE1. A post that finds no singleton comes back, and so do all later ones of its stream. The leader makes sure of that:
 *       it takes a post only right after its predecessor.
 * ALE2. Once a post has come back, nothing is sent until the stream's last one is back too. All then go to the new leader,
 *       in order. A post that comes back after its stream has ended is dropped.
 * ALE3. A leader that stops sends the posts of other replicas back at once. So they wait where their sender knows of them,
 *       and a durable actor does not move ahead of its events.
 */
import { exponentialDelayMs } from "../../machines/state/exponential-delay.js";
import { rememberLatest } from "../base/remember-latest.js";
import { randomId } from "../base/time/clock.js";
import { META_ENTRIES_MAX } from "../tree/protocol/fields.js";
import { ALIAS, MACHINE_SEND, MISSED } from "../tree/protocol/machine-events.js";
import type { Meta } from "../tree/protocol/messages.js";
import { isPath, isWithin, rootOf, splitTarget } from "../tree/protocol/path.js";
import type { Hindrance, Post } from "../tree/protocol/post.js";
import { refusalBy } from "../tree/node/routing/authorization.js";
import { dropPosts } from "./losses.js";
import { Wakers } from "./wakers.js";
import type { NodeParts } from "../tree/node/node-parts.js";
import { postKeeper } from "./event-node.js";

const STREAMS_MAX = 10_000;
/** For how long the next post of a stream may take to come back. It may have been lost with a process. */
const RETURN_MS = 2_000;
const PAUSE_MIN_MS = 5;
const PAUSE_MAX_MS = 250;
const READ_CHECK_MS = 500;
const REASON_LENGTH_MAX = 200;

/** The header `ALIAS`. */
interface Mark {
  readonly replica: string;
  /** The singleton's id, and the path below it if there is one. */
  readonly target: string;
  readonly stream: string;
  readonly number: number;
}

interface Stream {
  readonly key: string;
  readonly id: string;
  /** The path of a replica, or of the root for guesses. */
  readonly destination: string;
  count: number;
  /** Null until a post comes back. */
  returning: Returning | null;
}

interface Returning {
  readonly posts: Post[];
  readonly wakers: Wakers;
  /** Why the latest has come back. */
  why: string;
  cancelTimer: () => void;
}

/** What is known of a singleton. */
interface Election {
  leader: string | null;
  /** Null unless the election is being read. */
  readers: Wakers | null;
  misses: number;
  missedAtMs: number;
}

function markOf({ meta }: Post): Mark | null {
  const [replica, target, stream = "", number] = meta?.[ALIAS]?.split(" ") ?? [];
  return isPath(replica) && isPath(target) ? { replica, target, stream, number: Number(number) } : null;
}

/** The replica that has resolved the post's alias; null for any other post. */
export function replicaOf(post: Post): string | null {
  return post.meta?.[ALIAS] === undefined ? null : (markOf(post)?.replica ?? null);
}

/**
 * Sends a post back that this node rejects, if another destination may take it (ALE1). An unknown node below the singleton
 * is no miss. `authorize` may allow a singleton's real path and reject its alias.
 */
export function returnsToReplica(node: NodeParts, post: Post, why: string, cause: "forbidden" | "missing"): boolean {
  const mark = markOf(post);
  if (mark === null || post.meta?.[MISSED] !== undefined) return false;
  const destination = post.path.slice(0, -mark.target.length - 1);
  const isMiss = cause === "missing" ? isWithin(node.core.path, destination) : destination === rootOf(post.path);
  if (!isMiss) return false;
  const meta = { ...post.meta, [MISSED]: `${post.from} ${why.slice(0, REASON_LENGTH_MAX).toWellFormed()}` };
  postKeeper.need(node).send(post.redirected(mark.replica, node.core.path, meta));
  return true;
}

export class AliasedEvents {
  readonly #node: NodeParts;
  readonly #root: string;
  readonly #streams = new Map<string, Stream>();
  /** By the singleton's id. */
  readonly #elections = new Map<string, Election>();
  /** As the leader, by replica and target: the latest post that was let in. */
  readonly #admitted = new Map<string, Mark>();
  readonly #passOn: (node: NodeParts, post: Post) => Hindrance | undefined;

  constructor(node: NodeParts, passOn: (node: NodeParts, post: Post) => Hindrance | undefined) {
    this.#node = node;
    this.#passOn = passOn;
    this.#root = rootOf(node.core.path);
  }

  // The sending replica

  /**
   * Lets `sendUp` take a guess of a replica that ends, and returns whether the post is dealt with. Its target may be a plain
   * node. It goes as a part of its stream, so that it stays behind the earlier ones which wait on the way.
   */
  handOver(post: Post, sendUp: () => void): boolean {
    const id = splitTarget(splitTarget(post.path).rest).childId;
    const passOn = (): undefined => {
      sendUp();
    };
    return this.#isGuess(id) && this.send(post, passOn) === undefined;
  }

  send(post: Post, passOn = this.#passOn): Hindrance | undefined {
    const node = this.#node;
    const { path, meta, from } = post;
    const target = splitTarget(path).rest;
    const stream = this.#streamOf(target, from) ?? this.#open(target, from);
    if ("kind" in stream) return stream;
    if (stream.returning !== null)
      return { kind: "busy", why: "its singleton has moved", whenOver: stream.returning.wakers.add }; // ALE2
    if (Object.keys(meta ?? {}).length > META_ENTRIES_MAX - 3)
      return dropPosts(node, [post], { why: "it has too many headers" });
    post.path = `${stream.destination}.${target}`;
    post.meta = { ...meta, [ALIAS]: `${node.core.path} ${target} ${stream.id} ${stream.count + 1}` };
    const hindrance = this.#isForbidden(post, from) ? undefined : passOn(node, post);
    if (hindrance === undefined) stream.count++;
    else Object.assign(post, { path, meta });
    return hindrance;
  }

  #isForbidden(post: Post, caller: string): boolean {
    const node = this.#node;
    const refusal =
      caller === node.core.path ? null : refusalBy(node.core, { caller, path: post.path, name: MACHINE_SEND });
    if (refusal === null) return false;
    if (!returnsToReplica(node, post, refusal.message, "forbidden")) dropPosts(node, [post], { why: refusal.message });
    return true;
  }

  /** A sender's guesses come first, because they must all be back before its later posts go to the leader. */
  #streamOf(target: string, from: string): Stream | undefined {
    return this.#streams.get(`${target} ${from}`) ?? this.#streams.get(target);
  }

  #open(target: string, from: string): Stream | Hindrance {
    const { core, owned } = this.#node;
    const id = splitTarget(target).childId;
    const isGuess = this.#isGuess(id);
    const destination = isGuess ? this.#root : owned.leads(id) ? core.path : this.#electionOf(id).leader;
    if (destination === null) return this.#awaitLeader(id);
    const key = isGuess ? `${target} ${from}` : target;
    const stream = { key, id: randomId(core.options.random, 12), destination, count: 0, returning: null };
    rememberLatest(this.#streams, key, stream, STREAMS_MAX);
    return stream;
  }

  #isGuess(id: string): boolean {
    return !this.#elections.has(id) && !this.#node.owned.isSingleton(id);
  }

  #electionOf(id: string): Election {
    const election = this.#elections.get(id) ?? { leader: null, readers: null, misses: 0, missedAtMs: -Infinity };
    this.#elections.set(id, election);
    return election;
  }

  #awaitLeader(id: string): Hindrance {
    const election = this.#electionOf(id);
    if (election.readers === null) void this.#refresh(id, election, (election.readers = new Wakers()));
    return { kind: "silent", why: "no replica is known to run the singleton", whenOver: election.readers.add };
  }

  async #refresh(id: string, election: Election, readers: Wakers): Promise<void> {
    const { core } = this.#node;
    election.leader = await this.#read(id, () => !readers.isEmpty);
    if (election.leader === null) await new Promise<void>((resolve) => core.wait(resolve, this.#pauseMs(election)));
    election.readers = null;
    readers.wake();
  }

  /** A read waits through outages. One that nobody needs any more is ended, so that it does not delay the node's stop. */
  async #read(id: string, isNeeded: () => boolean): Promise<string | null> {
    const { core, owned } = this.#node;
    const reading = new AbortController();
    const check = (): void => {
      if (core.isOver || !isNeeded()) reading.abort();
      else cancelCheck = core.wait(check, READ_CHECK_MS);
    };
    let cancelCheck = core.wait(check, READ_CHECK_MS);
    const leader = await owned.elections?.leaderOf(id, reading.signal).catch(() => null);
    cancelCheck();
    return leader ?? null;
  }

  /** The election may name the old leader for a while, or none. */
  #pauseMs(election: Election): number {
    const nowMs = this.#node.core.now();
    election.misses = nowMs - election.missedAtMs > RETURN_MS ? 1 : election.misses + 1;
    election.missedAtMs = nowMs;
    return exponentialDelayMs(PAUSE_MIN_MS, PAUSE_MAX_MS, election.misses);
  }

  /** Takes a post that has found no singleton (ALE2). */
  cameBack(missed: Post): undefined {
    const node = this.#node;
    const mark = markOf(missed);
    const { [MISSED]: note = "", [ALIAS]: _, ...headers } = missed.meta as Meta;
    const [from = ""] = note.split(" ", 1);
    if (mark === null || !isPath(from) || !isWithin(node.core.path, from))
      return dropPosts(node, [missed], { why: "its headers are garbled" });
    const meta = Object.keys(headers).length === 0 ? null : headers;
    const post = missed.redirected(`${this.#root}.${mark.target}`, from, meta);
    const stream = this.#streamOf(mark.target, from);
    if (stream?.id !== mark.stream)
      return dropPosts(node, [post], { why: "later events have followed its singleton's move" });
    const returning = (stream.returning ??= { posts: [], wakers: new Wakers(), why: "", cancelTimer: () => {} });
    returning.posts.push(post);
    returning.why = note.slice(from.length + 1);
    this.#awaitRest(stream, returning, mark);
    return undefined;
  }

  #awaitRest(stream: Stream, returning: Returning, { number, target }: Mark): void {
    const { core, uplink } = this.#node;
    const id = splitTarget(target).childId;
    const isLast = number >= stream.count;
    const { untilMs } = returning.posts.at(-1) as Post;
    const mayWait = (): boolean => core.now() < untilMs && !core.isLeaving && !core.isOver;
    const goOn = (): void => {
      if (!isLast && uplink?.absence !== "" && mayWait()) returning.cancelTimer = core.wait(goOn, RETURN_MS);
      else if (stream.destination === this.#root) void this.#checkGuess(stream, returning, id, mayWait);
      else this.#restart(stream, returning);
    };
    const election = stream.destination === this.#root ? undefined : this.#electionOf(id);
    if (election?.leader === stream.destination) election.leader = null;
    const pauseMs = election === undefined || !isLast ? 0 : this.#pauseMs(election);
    returning.cancelTimer();
    returning.cancelTimer = core.wait(goOn, isLast ? pauseMs : RETURN_MS);
  }

  /** The root's rejection counts if no election has this id. */
  async #checkGuess(stream: Stream, returning: Returning, id: string, mayWait: () => boolean): Promise<void> {
    const leader = await this.#read(id, mayWait);
    if (leader !== null) this.#electionOf(id).leader = leader;
    else if (!this.#elections.has(id)) dropPosts(this.#node, returning.posts.splice(0), { why: returning.why });
    this.#restart(stream, returning);
  }

  #restart(stream: Stream, { posts, wakers, cancelTimer }: Returning): void {
    cancelTimer();
    if (this.#streams.get(stream.key) === stream) this.#streams.delete(stream.key);
    postKeeper.need(this.#node).putBack(posts.splice(0));
    wakers.wakeSoon(this.#node.core.options.clock);
  }

  /** Whether posts have come back, and are about to be sent again. */
  get isReturning(): boolean {
    for (const { returning } of this.#streams.values()) if (returning !== null) return true;
    return false;
  }

  /** Whether posts go back and forth while their singleton moves. */
  get isSeeking(): boolean {
    const sinceMs = this.#node.core.now() - 2 * PAUSE_MAX_MS;
    return this.isReturning || [...this.#elections.values()].some(({ missedAtMs }) => missedAtMs > sinceMs);
  }

  // The leader

  /** Returns whether this replica has sent the post back (ALE1). A post that was hindered asks again. */
  misses(post: Post): boolean {
    const { core, owned } = this.#node;
    const mark = markOf(post);
    if (mark === null || post.path !== `${core.path}.${mark.target}`) return false;
    const key = `${mark.replica} ${mark.target}`;
    const last = this.#admitted.get(key);
    const step = last?.stream === mark.stream ? mark.number - last.number : mark.number;
    const isNext = step === 1 || (step === 0 && last?.stream === mark.stream);
    const wouldWait = core.isLeaving && mark.replica !== core.path; // ALE3
    if (isNext && !wouldWait && owned.leads(splitTarget(mark.target).childId)) {
      rememberLatest(this.#admitted, key, mark, STREAMS_MAX);
      return false;
    }
    this.#admitted.delete(key);
    return returnsToReplica(this.#node, post, "its singleton has moved", "missing");
  }
}
