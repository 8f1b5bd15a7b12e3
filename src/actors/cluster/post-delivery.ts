/** Moves the stored posts of a kind's open shards to their actors. From there on they are messages like any other. */
import { codeOf, textOf, toError } from "../../mishaps.js";
import type { NodeCore } from "../../node/core/core.js";
import { isOutage } from "../../postgres/errors.js";
import type { ActorKind } from "../kind/actor-kind.js";
import type { Shard } from "../shard/ports.js";
import { POSTS_SOURCE, type ShardPosts } from "../state/posts.js";
import type { ShardStore } from "../state/state.js";

const PAGE = { limit: 256, bytesMax: 524_288 } as const;
const REPORT_INTERVAL_MS = 60_000;

export class PostDelivery {
  readonly #core: NodeCore;
  readonly #kind: ActorKind;
  readonly #incident: (text: string) => void;
  #reportedAtMs = -Infinity;

  constructor(core: NodeCore, kind: ActorKind, incident: (text: string) => void) {
    this.#core = core;
    this.#kind = kind;
    this.#incident = incident;
  }

  /** Delivers the shard's posts until its claim ends. What fails is tried again when the next poll finds it. */
  follow({ posts, ended }: ShardStore, shard: Shard): void {
    if (posts === undefined) return;
    let [isBusy, hasEnded] = [false, false];
    void ended.then(() => (hasEnded = true));
    const failed = (error: unknown): void => void (hasEnded || this.#report(error));
    const found = (): void => {
      if (isBusy) return;
      isBusy = true;
      void this.#deliver(posts, shard)
        .catch(failed)
        .finally(() => (isBusy = false));
    };
    posts.listen({ found, failed });
  }

  async #deliver(posts: ShardPosts, shard: Shard): Promise<void> {
    for (let hasMore = true; hasMore;) {
      const keysExpireAtMs = this.#core.options.clock.wallNow() + this.#kind.settings.keysMs;
      const page = await posts.take({ ...PAGE, keysExpireAtMs });
      for (let { messages } = page; messages.length > 0;) {
        const through = await shard.receive({ source: POSTS_SOURCE, messages }); // APO2
        messages = messages.filter(({ sequence }) => sequence > through);
      }
      ({ hasMore } = page);
    }
  }

  /** A shard that moves is no fault, and the host reports an outage anyway. */
  #report(error: unknown): void {
    const { path, log } = this.#core;
    if (codeOf(error) === "ACTOR_UNAVAILABLE" || isOutage(error)) return;
    if (this.#core.now() - this.#reportedAtMs < REPORT_INTERVAL_MS) return;
    this.#reportedAtMs = this.#core.now();
    const text = `the events posted to ${this.#kind.name} are delayed, because they cannot be read: ${textOf(error)}`;
    log.error({ event: "actors.postsDelayed", path, kind: this.#kind.name, err: toError(error) }, text);
    this.#incident(text);
  }
}
