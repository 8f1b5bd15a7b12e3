/** An inbox of posts in memory, with the rules of the one in PostgreSQL, for tests in virtual time. */
import type { AnyEventObject } from "xstate";
import { shardOf } from "../../machines/actors/placement.js";
import { encodeMessage } from "../../src/actors/shard/messages/messages.js";
import { POSTS_SOURCE, type PostPage, type ShardPosts } from "../../src/actors/state/posts.js";
import type { Commit } from "../../src/actors/state/state.js";
import { sleep } from "../../src/base/async/sleep.js";
import type { Clock } from "../../src/base/time/clock.js";

export interface InboxClaim {
  readonly shard: number;
  readonly clock: Clock;
  readonly ended: Promise<void>;
  /** Runs a statement at the database. */
  request<Result>(work: () => Result): Promise<Result>;
}

const POLL_MS = 250;

export class MemoryInbox {
  readonly #shards: number;
  #posts: (PostPage["messages"][number] & { readonly shard: number })[] = [];
  #last = 0;

  constructor(shards: number) {
    this.#shards = shards;
  }

  post(kind: string, id: string, event: AnyEventObject, sentAtMs: number): void {
    const data = encodeMessage({ format: 1, from: { kind: "", id: "" }, to: { kind, id }, event, sentAtMs });
    this.#posts.push({ shard: shardOf(id, this.#shards), sequence: ++this.#last, id, data });
  }

  /** Removes the posts that the commit has stored. */
  committed(shard: number, { counters }: Commit): void {
    const stored = counters?.get(`from:${POSTS_SOURCE}`) ?? 0;
    this.#posts = this.#posts.filter((post) => post.shard !== shard || post.sequence > stored);
  }

  of(claim: InboxClaim): ShardPosts {
    const read = (): PostPage["messages"] => this.#posts.filter(({ shard }) => shard === claim.shard);
    const poll = async (found: () => void): Promise<void> => {
      const end = new AbortController();
      void claim.ended.then(() => end.abort());
      while (!end.signal.aborted) {
        await sleep(claim.clock, POLL_MS, end.signal);
        if (read().length > 0) found();
      }
    };
    return {
      listen: (listener) => void poll(() => listener.found()),
      exist: () => claim.request(() => read().length > 0),
      take: ({ limit }) => claim.request(() => ({ messages: read().slice(0, limit), hasMore: read().length > limit })),
    };
  }
}
