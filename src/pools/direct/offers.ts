/** Lets this package's services offer their operations over direct routes, on any node or client. */
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { POOL_DEFAULTS } from "../pool-options.js";
import { directOffers } from "../../tree/node/core/direct-offers.js";

const declining = new WeakSet<NodeCore>();

/**
 * Offers direct routes to these operations of `endpoint`, which becomes a direct group of one and issues its own tickets.
 * Callers go on calling its path. Returns a function that withdraws the offer. For an endpoint that this package did not create,
 * calls stay on the tree.
 */
export function offerDirectly(
  endpoint: object,
  names: Iterable<string>,
  { ticketMs = POOL_DEFAULTS.ticketMs }: { readonly ticketMs?: number } = {},
): () => void {
  const core = coreOf(endpoint);
  if (core === undefined) return () => {};
  const offers = directOffers.get(core) ?? new Map<string, { readonly ticketMs: number }>();
  directOffers.set(core, offers);
  const offer = { ticketMs };
  const offered = [...names];
  for (const name of offered) offers.set(name, offer);
  return () => {
    for (const name of offered) if (offers.get(name) === offer) offers.delete(name);
  };
}

/** Keeps all calls of `endpoint` on the tree, so that it needs no permissions for direct routes. */
export function declineDirectRoutes(endpoint: object): void {
  const core = coreOf(endpoint);
  if (core !== undefined) declining.add(core);
}

export function takesDirectRoutes(core: NodeCore): boolean {
  return !declining.has(core);
}
