/** This replica's feed: its members, and then each join, leave and broadcast, encoded once for all followers. */
import type { NodeCore } from "../../../tree/node/core/core.js";
import { roomBytesOf } from "../encoded-views.js";
import type { Peer, WatchRequest } from "../messages.js";
import type { Emit, ServedWatches } from "../served-watches.js";
import { encodeItem, type FeedItem, pagesOf } from "./feed-items.js";
import type { LocalMembers } from "./local-members.js";

export interface OwnFeedPort {
  readonly core: NodeCore;
  readonly sessions: ServedWatches;
  readonly local: LocalMembers;
  /** A follower has come or gone. */
  feedsChanged(): void;
}

export class OwnFeed {
  hasEnded = false;
  readonly #port: OwnFeedPort;
  /** By session. */
  readonly #followers = new Map<string, { readonly peer: Peer; readonly emit: Emit }>();
  #hasBroadcast = false;

  constructor(port: OwnFeedPort) {
    this.#port = port;
  }

  get hasFollowers(): boolean {
    return this.#followers.size > 0;
  }

  get followers(): readonly Peer[] {
    return Array.from(this.#followers.values(), ({ peer }) => peer);
  }

  followerOf(session: string): Peer | undefined {
    return this.#followers.get(session)?.peer;
  }

  isFollowedBy(boot: string): boolean {
    return [...this.#followers.values()].some(({ peer }) => peer.boot === boot);
  }

  /** Returns whether the peer follows the feed now. */
  watch(request: WatchRequest, peer: Peer): boolean {
    const { core, sessions } = this.#port;
    if (request.boot !== core.boot) return false;
    if (request.isWanted) this.drop(peer.boot);
    return sessions.subscribe(request, (emit) => this.#begin(request.session, peer, emit));
  }

  drop(boot: string): void {
    for (const [session, { peer }] of this.#followers) if (peer.boot === boot) this.#port.sessions.end(session);
  }

  /** Call it for a relayed broadcast. That may be lost, so a follower that begins later reports a gap for it too. */
  noteBroadcast(): void {
    this.#hasBroadcast = true;
  }

  publish(item: FeedItem): void {
    this.#hasBroadcast ||= item.type === "broadcast";
    if (!this.hasFollowers) return;
    const encoded = encodeItem(item);
    for (const { emit } of this.#followers.values()) emit(encoded);
  }

  /** Each follower leaves when it has read this far. */
  end(): void {
    this.hasEnded = true;
    for (const { emit } of this.#followers.values()) emit(null);
  }

  #begin(session: string, peer: Peer, emit: Emit): () => void {
    const port = this.#port;
    for (const page of pagesOf(port.local.all(), roomBytesOf(port.core) / 4)) emit(encodeItem(page));
    emit(encodeItem({ type: "listed", hasBroadcast: this.#hasBroadcast }));
    if (this.hasEnded) emit(null);
    this.#followers.set(session, { peer, emit });
    port.feedsChanged();
    return () => {
      this.#followers.delete(session);
      port.feedsChanged();
    };
  }
}
