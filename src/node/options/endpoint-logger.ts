/** Gives the services the logger of the node or client that they run on. */
import type { Logger } from "./options.js";

const owners = new WeakMap<object, { readonly log: Logger }>();

export function lendLogger(endpoint: object, owner: { readonly log: Logger }): void {
  owners.set(endpoint, owner);
}

/** Returns undefined for an endpoint that this package did not create. */
export function loggerOf(endpoint: object): Logger | undefined {
  return owners.get(endpoint)?.log;
}
