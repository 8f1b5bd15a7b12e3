/** Moves the stored posts of a kind's open shards to their actors. From there on they are messages like any other. */
import { codeOf, textOf, toError } from "../../../base/mishaps.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import { isFailedLogin, isOutage } from "../../../base/postgres/errors.js";
import { GroupCommit } from "../../../base/async/group-commit.js";
import type { Clock } from "../../../base/time/clock.js";
import type { ActorKind } from "../../kind/actor-kind.js";
import type { PostSource } from "../../shard/ports.js";
import { postedAtMs } from "../../shard/messages/messages.js";
import type { Shard } from "../../shard/shard.js";
import { POSTS_SOURCE, type ShardPosts } from "../../state/posts.js";
import type { ShardStore } from "../../state/state.js";

interface DeliveryPort {
  readonly posts: ShardPosts;
  readonly clock: Clock;
  readonly keysMs: number;
  readonly receive: Shard["receive"];
  failed(error: unknown): void;
}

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
  follow({ posts, ended }: ShardStore, receive: Shard["receive"]): PostSource | undefined {
    if (posts === undefined) return undefined;
    let hasEnded = false;
    void ended.then(() => (hasEnded = true));
    const failed = (error: unknown): void => void (hasEnded || this.#report(error));
    const { clock } = this.#core.options;
    const delivery = new ShardDelivery({ posts, clock, keysMs: this.#kind.settings.keysMs, receive, failed });
    posts.listen({ found: () => delivery.found(), failed });
    return delivery;
  }

  /** A shard that moves is no fault, and the host reports an outage anyway. */
  #report(error: unknown): void {
    const { path, log } = this.#core;
    if (isPassing(error)) return;
    if (this.#core.now() - this.#reportedAtMs < REPORT_INTERVAL_MS) return;
    this.#reportedAtMs = this.#core.now();
    const text = `the events posted to ${this.#kind.name} are delayed, because they cannot be read: ${textOf(error)}`;
    log.error({ event: "actors.postsDelayed", path, kind: this.#kind.name, err: toError(error) }, text);
    this.#incident(text);
  }
}

/** Delivers in passes, one at a time. Each pass serves all that asked before it began. */
class ShardDelivery implements PostSource {
  storedThroughMs = -Infinity;
  delivered = 0;
  readonly #port: DeliveryPort;
  /** Each item says whether the shard is known to have posts. */
  readonly #passes: GroupCommit<boolean, void>;
  #isFound = false;

  constructor(port: DeliveryPort) {
    this.#port = port;
    const write = async (items: readonly boolean[]): Promise<readonly void[]> => {
      await this.#pass(items.includes(true));
      return items.map(() => undefined);
    };
    this.#passes = new GroupCommit({ lanes: 1, shareOf: () => 0, write });
  }

  found(): void {
    if (this.#isFound) return;
    this.#isFound = true;
    this.#passes.add(true).catch(() => {});
  }

  flush(): Promise<void> {
    return this.#passes.add(false);
  }

  /** Posts that cannot be read for a lasting reason, such as a missing privilege, hold up no timer. */
  async #pass(isFound: boolean): Promise<void> {
    const { posts, clock } = this.#port;
    const startedMs = clock.wallNow();
    if (isFound) this.#isFound = false;
    try {
      if (isFound || (await posts.exist())) await this.#deliver(startedMs);
      this.storedThroughMs = startedMs;
    } catch (error) {
      this.#port.failed(error);
      if (isPassing(error)) throw error;
    }
  }

  /** Under a steady flow of posts, it ends with the first page that reaches beyond `untilMs` (APO3). */
  async #deliver(untilMs: number): Promise<void> {
    const { posts, clock, keysMs, receive } = this.#port;
    for (;;) {
      const page = await posts.take({ ...PAGE, keysExpireAtMs: clock.wallNow() + keysMs });
      for (let { messages } = page; messages.length > 0;) {
        const through = await receive({ source: POSTS_SOURCE, messages }); // APO2
        this.delivered += messages.filter(({ sequence }) => sequence <= through).length;
        messages = messages.filter(({ sequence }) => sequence > through);
      }
      if (!page.hasMore) return;
      const last = page.messages.at(-1);
      if (last !== undefined && (postedAtMs(last.data) ?? 0) > untilMs) return this.found();
    }
  }
}

function isPassing(error: unknown): boolean {
  return codeOf(error) === "ACTOR_UNAVAILABLE" || isOutage(error) || isFailedLogin(error);
}
