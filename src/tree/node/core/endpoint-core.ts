/** Lets this package's services reach the internals of the node or client that they run on. */
import type { Instruments } from "../options/instruments.js";
import type { NodeCore } from "./core.js";

const cores = new WeakMap<object, NodeCore>();

export function registerEndpoint(endpoint: object, core: NodeCore): void {
  cores.set(endpoint, core);
}

/** Returns undefined for an endpoint that this package did not create, such as a user's wrapper. */
export function coreOf(endpoint: object): NodeCore | undefined {
  return cores.get(endpoint);
}

/** Returns undefined for an endpoint that was given no telemetry. */
export function instrumentsOf(endpoint: object): Instruments | undefined {
  return coreOf(endpoint)?.options.telemetry ?? undefined;
}
