/** Gives the services the logger of the node or client that they run on. */
import { coreOf } from "../core/endpoint-core.js";
import type { Logger } from "./options.js";

/** Returns undefined for an endpoint that this package did not create. */
export function loggerOf(endpoint: object): Logger | undefined {
  return coreOf(endpoint)?.log;
}
