/** The operations for which a node's answers offer a direct route, by name. Most nodes offer none, and have no entry. */
import type { NodeCore } from "./core.js";

export const directOffers = new WeakMap<NodeCore, Map<string, { readonly ticketMs: number }>>();
