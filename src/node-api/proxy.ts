/** A _proxy_ is the ancestor in the same thread that may make calls to actors in a machine child's name. */
import type { NodeCore } from "../tree/node/core/core.js";
import type { Endpoint } from "./node.js";

const proxies = new WeakMap<NodeCore, Endpoint>();

export function setProxy(core: NodeCore, proxy: Endpoint | null): void {
  if (proxy !== null) proxies.set(core, proxy);
}

export function proxyOf(core: NodeCore | undefined): Endpoint | null {
  return (core && proxies.get(core)) ?? null;
}
