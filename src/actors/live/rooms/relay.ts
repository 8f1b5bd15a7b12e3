/**
 * Hands broadcasts to a replica, which publishes them as its own. A stopping replica needs that: it takes no polls, but its
 * tasks and durable actors still finish their work. So does a site that cannot use its feed (`site-relay.ts`).
 *
 * RRL1. One request is in flight, and the same replica gets them all until it refuses, which keeps the order.
 * RRL2. A request that may have arrived is not repeated.
 * RRL3. Replicas are asked first. A site hands nothing to another site, whose rights may be greater than its own.
 */
import { LinkedSet } from "../../../base/linked-map.js";
import { propertyOf, textOf } from "../../../base/mishaps.js";
import { isReplicaPath } from "../../../tree/protocol/replica-path.js";
import type { LiveClient } from "../client.js";
import { roomBytesOf } from "../encoded-views.js";
import { addressOf, BATCH_MAX, liveError, RELAY } from "../messages.js";
import { type Broadcast, ROOMS_KIND } from "./feed-items.js";

const REPLICA_LOOKUP = { timeoutMs: 2_000 };
/** A site may be far from the root, and its lookup may wait behind others. */
const SITE_LOOKUP = { timeoutMs: 10_000 };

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
      const who = isReplicaPath(this.#client.core.path) ? "this replica stops, and no other" : "no replica";
      const reason = `${who} has confirmed the broadcast: ${textOf(error)}`;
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
    if (this.#path !== null && (await this.#offer(this.#path, items)) === null) return;
    const lookup = isReplicaPath(client.core.path) ? REPLICA_LOOKUP : SITE_LOOKUP;
    const hosts = await client.read(ROOMS_KIND, lookup, () => client.locator.hosts(ROOMS_KIND));
    let rejection: string | null = null;
    for (const path of candidatesAmong(hosts, client.core.path)) {
      this.#path = path;
      rejection = await this.#offer(path, items);
      if (rejection === null) return;
    }
    // Without another replica that uses rooms, there is no member.
    if (rejection !== null) throw new Error(`all replicas with rooms have refused it; ${rejection}`);
  }

  /** Resolves with null if the replica has taken the items, and otherwise with the reason. */
  async #offer(path: string, items: readonly Broadcast[]): Promise<string | null> {
    try {
      return (await this.#client.call<boolean>(path, RELAY, items)) ? null : `${path} stops`;
    } catch (error) {
      if (propertyOf(error, "status") === "notStarted") return textOf(error);
      throw error; // RRL2
    }
  }
}

/** RRL3. Where no replica uses rooms, all nodes that do are equals. */
function candidatesAmong(hosts: readonly string[], own: string): readonly string[] {
  const others = hosts.filter((path) => path !== own);
  const replicas = others.filter(isReplicaPath);
  if (isReplicaPath(own)) return [...replicas, ...others.filter((path) => !isReplicaPath(path))];
  return replicas.length > 0 ? replicas : others;
}

function subjectOf({ item }: Waiting): { readonly kind: string; readonly id: null } {
  return { kind: addressOf(item.room).kind, id: null };
}
