/**
 * The rooms of one replica, made at their first use. Every replica holds all presence and gets each broadcast once, so
 * no call waits for another process. That suits tens of replicas.
 *
 * RMS1. Calls take effect one at a time, in their order. So a broadcast reaches all members before a response to it.
 * RMS2. The first calls wait until the feeds run in both directions, for a bounded time.
 * RMS3. A reader gets a change of presence only after the members have the broadcasts before it, which may have yielded.
 */
import { atMost } from "../../../base/async/sleep.js";
import { NodeEndedError } from "../../../base/errors.js";
import { codeOf, toError } from "../../../base/mishaps.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import { isReplicaPath } from "../../../tree/protocol/replica-path.js";
import type { LiveClient } from "../client.js";
import type { LiveActor } from "../live-actor.js";
import { ADMISSION_SHARE, BACKLOG_MIN_BYTES, memoryOf } from "../live-memory.js";
import { addressOf, keyOf, liveError } from "../messages.js";
import type { Registrar } from "../registrar.js";
import type { ServedWatches } from "../served-watches.js";
import type { BroadcastEvent } from "./broadcast-event.js";
import { type Broadcast, ROOMS_KIND } from "./feed-items.js";
import { LocalMembers } from "./local-members.js";
import { OwnFeed, type OwnFeedPort } from "./own-feed.js";
import { PeerFeeds, type PeerFeedsPort } from "./peer-feeds.js";
import { Presence } from "./presence.js";
import { SiteRelay } from "./site-relay.js";

const CONNECT_WAIT_MS = 3_000;
const STOP_WAIT_MS = 2_000;
const ROOMS_PER_ACTOR_MAX = 100;
/** After that many calls the event loop gets a turn, so that members who answer each other cannot block the process. */
const CALLS_PER_TURN = 256;
/** What a waiting broadcast takes beside its event. */
const CALL_BYTES = 1_536;

export class Rooms implements OwnFeedPort, PeerFeedsPort {
  readonly core: NodeCore;
  readonly client: LiveClient;
  readonly sessions: ServedWatches;
  readonly presence: Presence;
  readonly local: LocalMembers;
  readonly feed: OwnFeed = new OwnFeed(this);
  readonly #peers: PeerFeeds = new PeerFeeds(this);
  /** Null in a replica. */
  readonly #siteRelay: SiteRelay | null;
  /** Checks the wait of the start, and later that of the stop. */
  feedsChanged: () => void = ignore;
  /** Whether a stop has queued the end of the feed. */
  isEnding = false;
  #lastCall: Promise<unknown>;
  #isStopping = false;
  #calls = 0;
  #waitingBytes = 0;
  /** The error of a site whose `confine` keeps it from the root's directory. Its broadcasts reach nobody. */
  #denial: Error | null = null;

  constructor(client: LiveClient, sessions: ServedWatches, registrar: Registrar) {
    this.core = client.core;
    this.client = client;
    this.sessions = sessions;
    this.presence = new Presence(memoryOf(this.core));
    this.local = new LocalMembers(this.core);
    this.#siteRelay = isReplicaPath(this.core.path) ? null : new SiteRelay(client);
    this.#lastCall = this.#until(() => this.#peers.isConnected, CONNECT_WAIT_MS); // RMS2
    registrar.reserve(keyOf({ kind: ROOMS_KIND, id: this.core.path }), () => void this.#peers.search());
    if (this.#siteRelay !== null) client.locator.hosts(ROOMS_KIND).catch((error: unknown) => this.#noteDenial(error));
  }

  #noteDenial(error: unknown): void {
    if (codeOf(error) === "FORBIDDEN") this.#denial = toError(error);
  }

  get hasPeers(): boolean {
    return this.#peers.size > 0;
  }

  /** Runs a call after all earlier ones (RMS1). */
  inOrder<Value>(call: () => Value | Promise<Value>): Promise<Value> {
    const result = this.#lastCall.then(call);
    const next = ++this.#calls % CALLS_PER_TURN === 0 ? () => this.#nextTurn() : ignore;
    this.#lastCall = result.then(next, next);
    return result;
  }

  /** @throws ActorError */
  join(actor: LiveActor, room: string, meta: Uint8Array): Promise<void> {
    return this.inOrder(() => {
      actor.assertRunning();
      const whyFull = this.#whyNoJoin(actor, room);
      if (whyFull !== null) throw liveError(actor, "ACTOR_OVERLOADED", whyFull);
      const member = { room, id: actor.id, startedAtMs: actor.startedAtMs, meta };
      this.local.set(actor, member);
      this.presence.set(this.core.boot, member);
      this.feed.publish({ type: "join", member });
    });
  }

  leave(actor: LiveActor, room: string): Promise<void> {
    return this.inOrder(() => {
      // A broadcast that has yielded must not reach the actor after it has left.
      this.local.catchUp(actor);
      this.#remove(actor, room);
    });
  }

  ended(actor: LiveActor): void {
    // The actor's farewell may wait behind a broadcast that has yielded (RMS3).
    const isYielding = this.local.delivered !== null;
    for (const room of this.local.roomsOf(actor)) {
      if (isYielding) void this.leave(actor, room);
      else this.#remove(actor, room);
    }
  }

  /** `validated` gives a string if the kind's schema rejects the event. @throws ActorError, NodeEndedError */
  async broadcast(item: Broadcast, validated: unknown, shared?: BroadcastEvent): Promise<void> {
    const subject = { kind: addressOf(item.room).kind, id: null };
    const whyFull = this.#waitingBytes > BACKLOG_MIN_BYTES ? memoryOf(this.core).whyFull() : null;
    if (whyFull !== null) throw liveError(subject, "ACTOR_OVERLOADED", whyFull);
    const bytes = CALL_BYTES + item.event.length;
    this.#countWaiting(bytes);
    let relayed: Promise<void> | undefined;
    await this.inOrder(async () => {
      const outcome: unknown = validated instanceof Promise ? await validated : validated;
      this.#countWaiting(-bytes);
      if (typeof outcome === "string") throw liveError(subject, "ACTOR_INVALID_EVENT", outcome);
      if (this.feed.hasEnded || this.core.isOver) throw roomsEnded(this.core);
      if (this.#denial !== null && !this.feed.hasFollowers && this.presence.isEmpty) throw this.#denial;
      if (this.#siteRelay !== null && this.#peers.isOneSided) {
        this.feed.noteBroadcast();
        // The next call need not wait for the answer, so that broadcasts travel in batches.
        relayed = this.#siteRelay.broadcast(item, bytes); // SRL1
        return;
      }
      if (this.#siteRelay?.isBusy === true) await this.#siteRelay.settled; // SRL2
      const { options, path } = this.core;
      options.telemetry?.sample({ kind: "liveBroadcast", name: subject.kind, path, detail: "", value: 1 });
      this.feed.publish(item);
      return this.local.deliver(item, shared);
    });
    if (relayed !== undefined) await relayed;
  }

  /** Takes the keys that the root reports as started. At a site, they name the replicas that have begun to use rooms (LD6). */
  started(keys: readonly string[]): void {
    if (keys.some((key) => addressOf(key).kind === ROOMS_KIND)) void this.#peers.search();
  }

  /** Follows the replica that polls this session back. */
  polled(session: string): void {
    const follower = this.feed.followerOf(session);
    if (follower !== undefined) this.#peers.polledBy(follower);
  }

  /** Ends the feed, and gives its followers a while to fetch the rest. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    // Code that awaits the end of an actor may still broadcast.
    await this.#nextTurn();
    this.isEnding = true;
    await this.inOrder(() => this.feed.end());
    if (this.#siteRelay?.isBusy === true) await atMost(this.core.options.clock, STOP_WAIT_MS, this.#siteRelay.settled);
    await this.#until(() => !this.feed.hasFollowers, STOP_WAIT_MS);
    this.close();
  }

  close(): void {
    this.#peers.close();
    this.feedsChanged();
  }

  #whyNoJoin(actor: LiveActor, room: string): string | null {
    const rooms = this.local.roomsOf(actor);
    if (rooms.has(room)) return null;
    if (rooms.size >= ROOMS_PER_ACTOR_MAX) return `it is already in ${ROOMS_PER_ACTOR_MAX} rooms; leave one first`;
    return memoryOf(this.core).whyFull(ADMISSION_SHARE);
  }

  #remove(actor: LiveActor, room: string): void {
    if (!this.local.delete(actor, room)) return;
    this.presence.delete(this.core.boot, room, actor.id);
    // The feed's end removes all members at once. Thousands of leaves would delay it.
    if (!this.#isStopping) this.feed.publish({ type: "leave", room, id: actor.id });
  }

  #countWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    memoryOf(this.core).add(bytes);
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.core.options.clock.defer(resolve));
  }

  async #until(holds: () => boolean, limitMs: number): Promise<void> {
    const held = new Promise<void>((resolve) => {
      this.feedsChanged = () => {
        if (this.core.isOver || holds()) resolve();
      };
    });
    this.feedsChanged();
    await atMost(this.core.options.clock, limitMs, held);
    this.feedsChanged = ignore;
  }
}

export function roomsEnded({ path }: NodeCore): NodeEndedError {
  return new NodeEndedError(path, "use the room in another replica");
}

function ignore(): void {}
