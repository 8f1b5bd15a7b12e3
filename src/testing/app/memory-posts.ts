/** Actors in memory that take posts, by the rules of the inbox in PostgreSQL. A post counts as committed at once. */
import { memoryActors } from "../../actors/state/memory.js";
import { type Post, type PostListener, type PostPage, POSTS_SOURCE } from "../../actors/state/posts.js";
import type { ActorState, KindStore, ShardStore } from "../../actors/state/state.js";
import { ActorError } from "../../base/errors.js";
import type { Clock } from "../../base/time/clock.js";

export function actorsWithPosts(clock: Clock): ActorState {
  const state = memoryActors({ shards: 1 });
  const inboxes = new Map<string, Inbox>();
  return {
    ...state,
    open: async (kind, options): Promise<KindStore> => {
      const store = await state.open(kind, { ...options, shards: 1 });
      const inbox = inboxes.get(kind) ?? new Inbox();
      inboxes.set(kind, inbox);
      return { ...store, claim: async (shard, wait) => inbox.attachTo(await store.claim(shard, wait)) };
    },
    post: async (post) => {
      const { kind, id } = post;
      const inbox = inboxes.get(kind);
      const reason = "this application does not host the kind; add it to the option actors";
      if (inbox === undefined) throw new ActorError({ code: "ACTOR_KIND_UNKNOWN", kind, id, reason });
      inbox.add(post);
      clock.defer(() => inbox.listener?.found());
    },
  };
}

class Inbox {
  listener: PostListener | undefined;
  readonly #written: Post[] = [];
  #numbered: PostPage["messages"][number][] = [];
  #lastSequence = 0;

  add(post: Post): void {
    this.#written.push(post);
  }

  /** Gives the claim its `posts`, and removes the posts that its commits store (APO2). */
  attachTo(claim: ShardStore): ShardStore {
    const commit = claim.commit.bind(claim);
    const additions: Pick<ShardStore, "commit" | "posts"> = {
      commit: async (changes) => {
        const outcome = await commit(changes);
        const through = outcome.status === "committed" ? changes.counters?.get(`from:${POSTS_SOURCE}`) : undefined;
        if (through !== undefined) this.#numbered = this.#numbered.filter(({ sequence }) => sequence > through);
        return outcome;
      },
      posts: {
        listen: (listener) => {
          this.listener = listener;
          if (this.#hasPosts) listener.found();
        },
        exist: async () => this.#hasPosts,
        take: async ({ limit, keysExpireAtMs }) => {
          await this.#number(commit, keysExpireAtMs);
          return { messages: this.#numbered.slice(0, limit), hasMore: this.#numbered.length > limit };
        },
      },
    };
    return Object.assign(claim, additions);
  }

  get #hasPosts(): boolean {
    return this.#written.length + this.#numbered.length > 0;
  }

  /** Drops the posts that repeat a stored key. */
  async #number(commit: ShardStore["commit"], expiresAtMs: number): Promise<void> {
    for (const { id, key, data } of this.#written.splice(0)) {
      const isRepeated =
        key !== undefined && (await commit({ keys: [{ id, key, expiresAtMs }] })).status === "duplicate";
      if (!isRepeated) this.#numbered.push({ sequence: ++this.#lastSequence, id, data });
    }
  }
}
