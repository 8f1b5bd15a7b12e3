/**
 * Hands the broadcasts of a stopping replica to another one, which publishes them as its own. A stopping replica takes no
 * polls, but its tasks and durable actors still finish their work.
 *
 * RRL1. One request is in flight, and the same replica gets them all until it refuses, which keeps the order.
 * RRL2. A request that may have arrived is not repeated.
 */
import { LinkedSet } from "../../../base/linked-map.js";
import { propertyOf, textOf } from "../../../base/mishaps.js";
import type { LiveClient } from "../client.js";
import { roomBytesOf } from "../encoded-views.js";
import { addressOf, BATCH_MAX, liveError } from "../messages.js";
import { type Broadcast, ROOMS_KIND } from "./feed-items.js";

/** Takes a list of `Broadcast`s. Returns false if the replica has taken none, because it stops too. */
export const RELAY = "ft.live.relay";

const LOOKUP = { timeoutMs: 2_000 };

interface Waiting {
  readonly item: Broadcast;
  readonly validated: unknown;
  resolve(): void;
  reject(error: unknown): void;
}

export class Relay {
  /** Resolves when the broadcasts so far have been handed over or rejected. */
  settled: Promise<void>;
  readonly #client: LiveClient;
  readonly #waiting = new LinkedSet<Waiting>();
  #path: string | null = null;

  /** Sends nothing before the followers have `fetched` the replica's own feed. */
  constructor(client: LiveClient, fetched: Promise<void> = Promise.resolve()) {
    this.#client = client;
    this.settled = fetched;
  }

  /** `validated` gives a string if the kind's schema rejects the event. @throws ActorError */
  broadcast(item: Broadcast, validated: unknown): Promise<void> {
    this.settled = this.settled.then(() => this.#sendBatch()); // RRL1
    return new Promise((resolve, reject) => this.#waiting.add({ item, validated, resolve, reject }));
  }

  async #sendBatch(): Promise<void> {
    const batch = await this.#nextBatch();
    if (batch.length === 0) return;
    try {
      await this.#handOver(batch.map(({ item }) => item));
      for (const waiting of batch) waiting.resolve();
    } catch (error) {
      const reason = `this replica stops, and no other has confirmed the broadcast: ${textOf(error)}`;
      for (const waiting of batch)
        waiting.reject(liveError(subjectOf(waiting), "ACTOR_UNAVAILABLE", reason, "unknown"));
    }
  }

  async #nextBatch(): Promise<Waiting[]> {
    const batch: Waiting[] = [];
    let roomBytes = roomBytesOf(this.#client.core);
    for (const waiting of this.#waiting) {
      const { event, room, except } = waiting.item;
      roomBytes -= event.length + Buffer.byteLength(room + (except ?? ""));
      if (batch.length === BATCH_MAX || (batch.length > 0 && roomBytes < 0)) break;
      this.#waiting.delete(waiting);
      const outcome: unknown = await waiting.validated;
      if (typeof outcome === "string") waiting.reject(liveError(subjectOf(waiting), "ACTOR_INVALID_EVENT", outcome));
      else batch.push(waiting);
    }
    return batch;
  }

  async #handOver(items: readonly Broadcast[]): Promise<void> {
    const client = this.#client;
    if (this.#path !== null && (await this.#offer(this.#path, items))) return;
    const hosts = await client.read(ROOMS_KIND, LOOKUP, () => client.locator.hosts(ROOMS_KIND));
    const others = hosts.filter((path) => path !== client.core.path);
    for (const path of others) {
      this.#path = path;
      if (await this.#offer(path, items)) return;
    }
    // Without another replica that uses rooms, there is no member.
    if (others.length > 0) throw new Error("all replicas with rooms have refused it");
  }

  async #offer(path: string, items: readonly Broadcast[]): Promise<boolean> {
    try {
      return await this.#client.call<boolean>(path, RELAY, items);
    } catch (error) {
      if (propertyOf(error, "status") === "notStarted") return false;
      throw error; // RRL2
    }
  }
}

function subjectOf({ item }: Waiting): { readonly kind: string; readonly id: null } {
  return { kind: addressOf(item.room).kind, id: null };
}
