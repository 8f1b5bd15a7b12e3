/**
 * Passes a supervisor's logger and time limits to its child. The user's own code creates the child's node, so the
 * supervisor offers them under the child's path while the start lasts, and the new node looks them up.
 */
import type { Logger } from "../../base/logging/logger.js";
import type { Transport } from "../transport/transport.js";
import type { TimeLimits } from "./time-limits.js";

interface Place {
  readonly path: string;
  readonly transport: Transport;
}

interface Offer {
  readonly logger: Logger | null;
  readonly timeLimits: TimeLimits | null;
}

/** Two trees in one process may use the same paths, and their transports tell them apart. */
const byTransport = new WeakMap<Transport, Map<string, Offer>>();
/** For a child that opens its own connection. */
const byPath = new Map<string, Offer>();

/** Returns the function that withdraws the offer. */
export function offerLogger(
  { path, transport, timeLimits = null }: Place & { readonly timeLimits?: TimeLimits | null },
  logger: Logger | null,
): () => void {
  const offer: Offer = { logger, timeLimits };
  const ofTransport = byTransport.get(transport) ?? new Map<string, Offer>();
  byTransport.set(transport, ofTransport);
  ofTransport.set(path, offer);
  byPath.set(path, offer);
  return () => {
    for (const offers of [ofTransport, byPath]) if (offers.get(path) === offer) offers.delete(path);
  };
}

export function inheritedLogger(place: Place): Logger | null {
  return offerAt(place)?.logger ?? null;
}

/** Whether a supervisor is starting the node at this place. */
export function isSupervised(place: Place): boolean {
  return offerAt(place) !== undefined;
}

/** Returns undefined for a node without a supervisor. */
export function inheritedTimeLimits(place: Place): TimeLimits | null | undefined {
  return offerAt(place)?.timeLimits;
}

function offerAt({ path, transport }: Place): Offer | undefined {
  return byTransport.get(transport)?.get(path) ?? byPath.get(path);
}
