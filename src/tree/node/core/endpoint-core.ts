/** Lets this package's services reach the internals of the node or client that they run on. */
import type { NodeCore } from "./core.js";

const cores = new WeakMap<object, NodeCore>();

export function registerEndpoint(endpoint: object, core: NodeCore): void {
  cores.set(endpoint, core);
}

/** Returns undefined for an endpoint that this package did not create, such as a user's wrapper. */
export function coreOf(endpoint: object): NodeCore | undefined {
  return cores.get(endpoint);
}
