/**
 * Sends the posts for `shop.feed` to `shop.replicas.<leader>.feed`, for a replica and the nodes below it. Nothing answers a
 * post, so the replica learns of a move from a post that comes back. As for calls (`routing/singleton-aliases.ts`), a post
 * for an id that it has neither declared nor resolved is a _guess_: it goes to the root first.
 *
 * A _stream_ is the numbered posts of one replica for one target, as long as they go to one destination.
 *
 * ALE1. A post that finds no singleton comes back, and so do all later ones of its stream. The leader makes sure of that:
 *       it takes a post only right after its predecessor.
 * ALE2. Once a post has come back, nothing is sent until the stream's last one is back too. All then go to the new leader,
 *       in order. A post that comes back after its stream has ended is dropped.
 */
import { exponentialDelayMs } from "../../../../machines/state/exponential-delay.js";
import { rememberLatest } from "../../../base/remember-latest.js";
import { randomId } from "../../../base/time/clock.js";
import { META_ENTRIES_MAX } from "../../protocol/fields.js";
import { ALIAS, MACHINE_SEND, MISSED } from "../../protocol/machine-events.js";
import type { Meta } from "../../protocol/messages.js";
import { isPath, isWithin, rootOf, splitTarget } from "../../protocol/path.js";
import type { Hindrance, Post } from "../../protocol/post.js";
import { refusalBy } from "../routing/authorization.js";
import type { NodeRuntime } from "../runtime.js";
import { dropPosts } from "./losses.js";
import { Wakers } from "./wakers.js";

const STREAMS_MAX = 10_000;
/** For how long the next post of a stream may take to come back. It may have been lost with a process. */
const RETURN_MS = 2_000;
const PAUSE_MIN_MS = 5;
const PAUSE_MAX_MS = 250;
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
  readonly id: string;
  /** The path of a replica, or of the root for a guess. */
  readonly destination: string;
  count: number;
  /** Null until a post comes back. */
  returning: { readonly posts: Post[]; readonly wakers: Wakers; cancelTimer: () => void } | null;
}

/** What is known of an id that is, or may be, a singleton's. */
interface Election {
  leader: string | null;
  wasResolved: boolean;
  /** Why the root has rejected a guess. It counts once the election has proved to be empty. */
  refusal: string;
  isEmpty: boolean;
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
export function returnsToReplica(node: NodeRuntime, post: Post, why: string, cause: "forbidden" | "missing"): boolean {
  const mark = markOf(post);
  if (mark === null || post.meta?.[MISSED] !== undefined) return false;
  const destination = post.path.slice(0, -mark.target.length - 1);
  const isMiss = cause === "missing" ? isWithin(node.core.path, destination) : destination === rootOf(post.path);
  if (!isMiss) return false;
  const meta = { ...post.meta, [MISSED]: `${post.from} ${why.slice(0, REASON_LENGTH_MAX).toWellFormed()}` };
  node.needEvents().send(post.redirected(mark.replica, node.core.path, meta));
  return true;
}

export class AliasedEvents {
  readonly #node: NodeRuntime;
  readonly #root: string;
  /** By target. */
  readonly #streams = new Map<string, Stream>();
  /** By id. Senders choose the ids, so an entry for one that is no singleton's does not stay. */
  readonly #elections = new Map<string, Election>();
  /** As the leader, by replica and target: the latest post that was let in. */
  readonly #admitted = new Map<string, Mark>();
  readonly #passOn: (node: NodeRuntime, post: Post) => Hindrance | undefined;

  constructor(node: NodeRuntime, passOn: (node: NodeRuntime, post: Post) => Hindrance | undefined) {
    this.#node = node;
    this.#passOn = passOn;
    this.#root = rootOf(node.core.path);
  }

  // The sending replica

  send(post: Post): Hindrance | undefined {
    const node = this.#node;
    const { path, meta, from } = post;
    const target = splitTarget(path).rest;
    const stream = this.#streams.get(target) ?? this.#open(target);
    if (typeof stream === "string") return dropPosts(node, [post], { why: stream });
    if ("kind" in stream) return stream;
    if (stream.returning !== null)
      return { kind: "busy", why: "its singleton has moved", whenOver: stream.returning.wakers.add }; // ALE2
    if (Object.keys(meta ?? {}).length > META_ENTRIES_MAX - 3)
      return dropPosts(node, [post], { why: "it has too many headers" });
    post.path = `${stream.destination}.${target}`;
    post.meta = { ...meta, [ALIAS]: `${node.core.path} ${target} ${stream.id} ${stream.count + 1}` };
    const hindrance = this.#isForbidden(post, from) ? undefined : this.#passOn(node, post);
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

  /** Returns a text if there is no such node. */
  #open(target: string): Stream | Hindrance | string {
    const { core, owned } = this.#node;
    const id = splitTarget(target).childId;
    const election = this.#elections.get(id);
    if (election?.isEmpty === true) return election.refusal;
    const isGuess = election === undefined && !owned.isSingleton(id);
    const destination = owned.leads(id) ? core.path : isGuess ? this.#root : (election?.leader ?? null);
    if (destination === null) return this.#awaitLeader(id);
    const stream = { id: randomId(core.options.random, 12), destination, count: 0, returning: null };
    rememberLatest(this.#streams, target, stream, STREAMS_MAX);
    return stream;
  }

  #electionOf(id: string): Election {
    const known = this.#elections.get(id);
    if (known !== undefined) return known;
    const election = { leader: null, wasResolved: false, refusal: "", isEmpty: false, readers: null, misses: 0 };
    rememberLatest(this.#elections, id, { ...election, missedAtMs: -Infinity }, STREAMS_MAX);
    return this.#elections.get(id) as Election;
  }

  #awaitLeader(id: string): Hindrance {
    const election = this.#electionOf(id);
    if (election.readers === null) void this.#read(id, election, (election.readers = new Wakers()));
    return { kind: "silent", why: "no replica is known to run the singleton", whenOver: election.readers.add };
  }

  /** A read waits through outages, and fails only if the node ends, or the root hosts no elections. */
  async #read(id: string, election: Election, readers: Wakers): Promise<void> {
    const { core, owned } = this.#node;
    const reading = new AbortController();
    // A read that nobody needs any more must not delay the node's stop.
    const check = (): void => {
      if (readers.isEmpty || core.isOver) reading.abort();
      else cancelCheck = core.wait(check, PAUSE_MAX_MS + PAUSE_MIN_MS);
    };
    let cancelCheck = core.wait(check, PAUSE_MAX_MS + PAUSE_MIN_MS);
    const leader = (await owned.elections?.leaderOf(id, reading.signal).catch(() => null)) ?? null;
    cancelCheck();
    election.leader = leader;
    election.wasResolved ||= leader !== null;
    election.isEmpty = !election.wasResolved && !owned.isSingleton(id) && !reading.signal.aborted;
    if (leader === null && !election.isEmpty)
      await new Promise<void>((resolve) => core.wait(resolve, this.#pauseMs(election)));
    election.readers = null;
    readers.wake();
    if (election.isEmpty) this.#elections.delete(id);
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
    const stream = mark === null ? undefined : this.#streams.get(mark.target);
    if (mark === null || !isPath(from) || !isWithin(node.core.path, from))
      return dropPosts(node, [missed], { why: "its headers are garbled" });
    const meta = Object.keys(headers).length === 0 ? null : headers;
    const post = missed.redirected(`${this.#root}.${mark.target}`, from, meta);
    if (stream?.id !== mark.stream)
      return dropPosts(node, [post], { why: "later events have followed its singleton's move" });
    const election = this.#electionOf(splitTarget(mark.target).childId);
    if (election.leader === stream.destination) election.leader = null;
    election.refusal = note.slice(from.length + 1);
    const returning = (stream.returning ??= { posts: [], wakers: new Wakers(), cancelTimer: () => {} });
    returning.posts.push(post);
    returning.cancelTimer();
    const waitMs = mark.number < stream.count ? RETURN_MS : this.#pauseMs(election);
    const { core, uplink } = node;
    const restart = (): void => {
      const mayBeOnItsWay = mark.number < stream.count && uplink?.absence !== "" && core.now() < post.untilMs;
      if (mayBeOnItsWay && !core.isLeaving && !core.isOver) returning.cancelTimer = core.wait(restart, RETURN_MS);
      else this.#restart(mark.target, stream);
    };
    returning.cancelTimer = core.wait(restart, waitMs);
    return undefined;
  }

  #restart(target: string, stream: Stream): void {
    const { posts, wakers } = stream.returning as NonNullable<Stream["returning"]>;
    if (this.#streams.get(target) === stream) this.#streams.delete(target);
    this.#node.needEvents().putBack(posts);
    wakers.wakeSoon(this.#node.core.options.clock);
  }

  /** Whether posts have come back, and are about to be sent again. */
  get isReturning(): boolean {
    for (const { returning } of this.#streams.values()) if (returning !== null) return true;
    return false;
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
    if (isNext && owned.leads(splitTarget(mark.target).childId)) {
      rememberLatest(this.#admitted, key, mark, STREAMS_MAX);
      return false;
    }
    this.#admitted.delete(key);
    return returnsToReplica(this.#node, post, "its singleton has moved", "missing");
  }
}
