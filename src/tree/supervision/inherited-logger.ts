/**
 * Passes a supervisor's logger to its child. The user's own code creates the child's node, so the supervisor offers the
 * logger under the child's path while the start lasts, and `createNode` looks it up.
 */
import type { Logger } from "../../base/logging/logger.js";
import type { Transport } from "../transport/transport.js";

interface Place {
  readonly path: string;
  readonly transport: Transport;
}

interface Offer {
  readonly logger: Logger | null;
}

/** Two trees in one process may use the same paths, and their transports tell them apart. */
const byTransport = new WeakMap<Transport, Map<string, Offer>>();
/** For a child that opens its own connection. */
const byPath = new Map<string, Offer>();

/** Returns the function that withdraws the offer. */
export function offerLogger({ path, transport }: Place, logger: Logger | null): () => void {
  const offer: Offer = { logger };
  const ofTransport = byTransport.get(transport) ?? new Map<string, Offer>();
  byTransport.set(transport, ofTransport);
  ofTransport.set(path, offer);
  byPath.set(path, offer);
  return () => {
    for (const offers of [ofTransport, byPath]) if (offers.get(path) === offer) offers.delete(path);
  };
}

export function inheritedLogger({ path, transport }: Place): Logger | null {
  const offer = byTransport.get(transport)?.get(path) ?? byPath.get(path);
  return offer?.logger ?? null;
}
