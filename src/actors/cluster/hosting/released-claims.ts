/**
 * The claims that a host has given up, until it sees a later claim of their shard.
 *
 * Two hosts with different lists may claim a shard at the same time. A database gives it to the claim that arrives last,
 * and does not tell the other host. If the last one then gives the shard up, its report is the owner's only sign.
 */
import { type HostEntry, ownersOf, type ShardClaim } from "../../../../machines/actors/hosts.js";

export class ReleasedClaims {
  /** By shard. */
  readonly #tokens = new Map<number, number>();

  /** The field of the host's report. It is left out while there are none. */
  get report(): { readonly released?: readonly ShardClaim[] } {
    return this.#tokens.size === 0 ? {} : { released: [...this.#tokens] };
  }

  add(shard: number, token: number): void {
    this.#tokens.set(shard, Math.max(token, this.#tokens.get(shard) ?? token));
  }

  /** Forgets those that a claim of one of these hosts has followed. */
  prune(hosts: readonly HostEntry[], shards: number): void {
    if (this.#tokens.size === 0) return;
    const owners = ownersOf(hosts, shards);
    for (const [shard, token] of this.#tokens) if ((owners[shard]?.token ?? -1) > token) this.#tokens.delete(shard);
  }
}
