/**
 * Finds the other replicas that use rooms, and follows the feed of each in a loop of its own.
 *
 * RPF1. Of two replicas, the one that registers later finds the other, which follows back.
 * RPF2. A lost feed is opened again while the root lists its replica, or cannot be asked. Its members stay meanwhile.
 * RPF3. Members get a gap when a feed ends without an orderly stop, and when one begins after a broadcast.
 */
import { whenAborted } from "../../../base/async/abort.js";
import { codeOf } from "../../../base/mishaps.js";
import { isReplicaPath } from "../../../tree/protocol/replica-path.js";
import { type LiveClient, mayPass } from "../client.js";
import { keyOf, type Peer, type WatchedChange } from "../messages.js";
import { WatchFeed } from "../watch-feed.js";
import { decodeItem, type FeedItem, type Membership, ROOMS_KIND } from "./feed-items.js";
import type { LocalMembers } from "./local-members.js";
import type { OwnFeed } from "./own-feed.js";
import type { Presence } from "./presence.js";

export interface PeerFeedsPort {
  readonly client: LiveClient;
  readonly presence: Presence;
  readonly local: LocalMembers;
  readonly feed: OwnFeed;
  /** `isConnected` may have changed. */
  feedsChanged(): void;
}

interface Followed extends Peer {
  /** The members that the current feed has begun with. Null once the list is complete. */
  pages: (readonly Membership[])[] | null;
  /** A feed of the peer has begun, and no rule has denied a later one. */
  isAdmitted: boolean;
  /** The peer has polled this node's feed. */
  hasPolled: boolean;
}

const STOPPED_MAX = 256;
/** The first polls pass through the root, and would stall with it. Short ones soon make way for the direct route. */
const FIRST_HOLD_MS = 200;

export class PeerFeeds {
  readonly #port: PeerFeedsPort;
  readonly #closed = new AbortController();
  /** By boot id. */
  readonly #followed = new Map<string, Followed>();
  /** The boot ids of the latest replicas that have stopped. Following one again would report a gap that is none. */
  #stopped: readonly string[] = [];
  #searches = 0;
  #hasSearched = false;
  #sessions = 0;

  constructor(port: PeerFeedsPort) {
    this.#port = port;
  }

  get size(): number {
    return this.#followed.size;
  }

  /** Whether this replica has the members of all others, and all of them follow it. */
  get isConnected(): boolean {
    const isMutual = ({ pages, boot }: Followed): boolean => pages === null && this.#port.feed.isFollowedBy(boot);
    return this.#hasSearched && [...this.#followed.values()].every(isMutual);
  }

  /** Whether replicas use rooms, but the feeds have not run in both directions with any. An outage changes nothing. */
  get isOneSided(): boolean {
    const { feed } = this.#port;
    const replicas = [...this.#followed.values()].filter(({ path }) => isReplicaPath(path));
    if (replicas.length === 0) return feed.followers.some(({ path }) => isReplicaPath(path));
    return !replicas.some(({ isAdmitted, hasPolled, boot }) => isAdmitted && (hasPolled || feed.isFollowedBy(boot)));
  }

  /** Follows all replicas that the root lists. Call it after each registration (RPF1), and when the root names a new replica. */
  async search(): Promise<void> {
    const { client } = this.#port;
    const { signal } = this.#closed;
    const search = ++this.#searches;
    for (let failures = 0; search === this.#searches && !signal.aborted; failures++) {
      try {
        const paths = await client.locator.hosts(ROOMS_KIND);
        for (const peer of await Promise.all(paths.map((path) => this.#find(path))))
          if (peer !== null) this.follow(peer);
        this.#hasSearched = true;
        return this.#port.feedsChanged();
      } catch (error) {
        if (signal.aborted) return;
        if (!mayPass(error)) return client.core.complain("finding the replicas that use rooms", error);
        await client.pause(failures, signal);
      }
    }
  }

  follow({ path, boot }: Peer): void {
    if (this.#followed.has(boot) || this.#stopped.includes(boot) || path === this.#port.client.core.path) return;
    if (!this.#closed.signal.aborted)
      void this.#keepFollowing({ path, boot, pages: [], isAdmitted: false, hasPolled: false });
  }

  /** Follows a peer back (RPF1). */
  polledBy(follower: Peer): void {
    this.follow(follower);
    const peer = this.#followed.get(follower.boot);
    if (peer !== undefined) peer.hasPolled = true;
  }

  close(): void {
    this.#closed.abort();
  }

  #find(path: string): Promise<Peer | null> {
    return this.#port.client.locator.find(keyOf({ kind: ROOMS_KIND, id: path }));
  }

  async #keepFollowing(peer: Followed): Promise<void> {
    const { client, local } = this.#port;
    const { signal } = this.#closed;
    this.#followed.set(peer.boot, peer);
    for (let failures = 0; !signal.aborted; failures++) {
      if ((await this.#read(peer)) === "stopped") {
        this.#stopped = [...this.#stopped.slice(1 - STOPPED_MAX), peer.boot];
        return this.#remove(peer);
      }
      if (signal.aborted) return;
      const hadBegun = peer.pages === null;
      peer.pages = [];
      const listed = await this.#find(peer.path).catch(() => peer); // RPF2
      const isGone = listed?.boot !== peer.boot;
      if (hadBegun || isGone) local.reportGap(peer.path); // RPF3
      if (isGone) return this.#remove(peer);
      if (hadBegun) failures = 0;
      await client.pause(failures, signal);
    }
  }

  #remove({ boot }: Peer): void {
    this.#followed.delete(boot);
    this.#port.presence.replace(boot, []);
    this.#port.feed.drop(boot);
    this.#port.feedsChanged();
  }

  /** Applies one feed until it ends. */
  #read(peer: Followed): Promise<"stopped" | "lost"> {
    const { client } = this.#port;
    const { path, boot } = client.core;
    const feed = new WatchFeed(client, peer.path, `${boot}.rooms.${++this.#sessions}`, () => {}, FIRST_HOLD_MS);
    const target = { kind: ROOMS_KIND, id: peer.path, boot: peer.boot, serial: 0, follower: { path, boot } };
    return new Promise((resolve) => {
      const end = (outcome: "stopped" | "lost"): void => {
        forget();
        // This also tells a stopping replica that its feed has been read.
        unwatch(false);
        resolve(outcome);
      };
      const listener = (change: WatchedChange | null): void => {
        if (change === null) end("lost");
        else if (change.result === null) end("stopped");
        else if ("view" in change.result) this.#apply(peer, decodeItem(change.result.view));
      };
      const unwatch = feed.watch(target, listener, (error) => {
        if (codeOf(error) === "FORBIDDEN") peer.isAdmitted = false;
        end("lost");
      });
      const forget = whenAborted(this.#closed.signal, () => end("lost"));
    });
  }

  #apply(peer: Followed, item: FeedItem): void {
    const { presence, local } = this.#port;
    switch (item.type) {
      case "broadcast":
        return void local.deliver(item);
      case "join":
        return presence.set(peer.boot, item.member);
      case "leave":
        return presence.delete(peer.boot, item.room, item.id);
      case "page":
        return void peer.pages?.push(item.members);
      case "listed":
        presence.replace(peer.boot, peer.pages?.flat() ?? []);
        peer.pages = null;
        peer.isAdmitted = true;
        if (item.hasBroadcast) local.reportGap(peer.path); // RPF3
        return this.#port.feedsChanged();
    }
  }
}
