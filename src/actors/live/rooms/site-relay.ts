/**
 * Carries the broadcasts of a site, or of any other node that is no replica, while it must not use its feed. Replicas
 * fetch a feed, so rules see them as the callers. A broadcast in the feed would thus pass a rule that denies the site, and
 * be blocked by the site's own rule for callers. A relayed broadcast is the site's own call, which rules judge as such.
 *
 * SRL1. A site uses its feed only once the feeds have run in both directions with a replica, which shows that no rule
 *       objects. It prefers the feed, because that outlasts outages.
 * SRL2. The feed overtakes no broadcast that waits here.
 */
import type { LiveClient } from "../client.js";
import { addressOf, liveError } from "../messages.js";
import type { Broadcast } from "./feed-items.js";
import { Relay } from "./relay.js";

const WAITING_BYTES_MAX = 16 * 2 ** 20;

export class SiteRelay {
  readonly #relay: Relay;
  #waitingBytes = 0;

  constructor(client: LiveClient) {
    this.#relay = new Relay(client);
  }

  get isBusy(): boolean {
    return this.#waitingBytes > 0;
  }

  /** Resolves when the broadcasts so far have been handed over or rejected. */
  get settled(): Promise<void> {
    return this.#relay.settled;
  }

  /** `bytes` is the memory that the broadcast takes while it waits. @throws ActorError, at once if the queue is full */
  broadcast(item: Broadcast, bytes: number): Promise<void> {
    if (this.#waitingBytes >= WAITING_BYTES_MAX) {
      const subject = { kind: addressOf(item.room).kind, id: null };
      throw liveError(subject, "ACTOR_OVERLOADED", "16 MiB of broadcasts already wait for a replica");
    }
    this.#waitingBytes += bytes;
    return this.#relay.broadcast(item, null).finally(() => (this.#waitingBytes -= bytes));
  }
}
