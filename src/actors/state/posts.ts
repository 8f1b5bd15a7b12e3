/**
 * The part of the storage interface for posts: messages that an application stores in a transaction of its own.
 *
 * APO1. A post gets a number after its commit, once, from its shard's owner. Transactions commit out of order, so
 *       nothing is read by a number that was drawn before the commit.
 * APO2. A post is removed only when the shard's counter `from:posts` has reached its number. The commit that stores a
 *       message with its receiver also stores that counter.
 * APO3. Posts are numbered in the order in which they were written, among those that are committed.
 * APO4. A host that does not know creations, or the option `create`, gets no such post, and no later post to that actor.
 */

/** This byte begins no encoded message. It precedes a creation once, and an event with the option `create` twice. */
export const CREATION_MARK = 0xc1;

/** The source of a shard's posts, as a batch of messages names it. */
export const POSTS_SOURCE = "posts";

export interface Post {
  readonly kind: string;
  readonly id: string;
  readonly key: string | undefined;
  /** An encoded message, which may follow `CREATION_MARK`. */
  readonly data: Uint8Array;
  /** Returns the actor's shard among this many. */
  shardOf(shards: number): number;
}

export interface PostQuery {
  readonly limit: number;
  /** The page ends with the post that brings its data to this size. */
  readonly bytesMax: number;
  /** When the idempotency keys of these posts expire. A post that repeats a stored key is dropped. */
  readonly keysExpireAtMs: number;
}

export interface PostPage {
  readonly messages: readonly { readonly sequence: number; readonly id: string; readonly data: Uint8Array }[];
  /** Whether further posts wait behind these. */
  readonly hasMore: boolean;
}

export interface PostListener {
  /** The shard has posts. It is called again for as long as they are stored. */
  found(): void;
  /** The posts cannot be read, for another reason than an outage. */
  failed(error: unknown): void;
}

/** The posts of one claimed shard. */
export interface ShardPosts {
  /** Calls the listener until the claim ends. */
  listen(listener: PostListener): void;
  /** Whether the shard has posts, by a read that begins after the call. */
  exist(): Promise<boolean>;
  /** Returns the first posts that no commit has stored yet, or an empty page if the claim is fenced. */
  take(query: PostQuery): Promise<PostPage>;
}
