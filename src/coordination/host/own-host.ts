/** The host that a node has itself. A node that stops takes no calls, not even its own, while its hooks still have things to give back. */
import type { Endpoint } from "../../node-api/node.js";

/** By the names of the operations; they need nothing of a call but its caller. */
type Handlers = Readonly<Record<string, (input: never, context: never) => unknown>>;

const hosts = new WeakMap<Endpoint, Handlers>();

/** Until the host closes. */
export function setOwnHost(node: Endpoint, handlers: Handlers | null): void {
  if (handlers === null) hosts.delete(node);
  else hosts.set(node, handlers);
}

/** What ends the lease that a node has at its own host. */
const releases = new WeakMap<Endpoint, (signal: AbortSignal) => Promise<void>>();

export function onOwnHostStop(node: Endpoint, release: (signal: AbortSignal) => Promise<void>): void {
  releases.set(node, release);
}

/** Stop hooks run in reverse order, so the hook of a client made before `start()` would run after the host had closed. */
export function releaseOwnLease(node: Endpoint, signal: AbortSignal): Promise<void> | undefined {
  return releases.get(node)?.(signal);
}

export function hasOwnHost(node: Endpoint): boolean {
  return hosts.has(node);
}

/** As a call of the node to itself, with copies both ways; null if it has no host that is open. */
export function askOwnHost(node: Endpoint, command: string, input: unknown): Promise<unknown> | null {
  const handler = hosts.get(node)?.[command.slice(command.lastIndexOf(".") + 1)];
  if (handler === undefined) return null;
  const answer = handler(structuredClone(input) as never, { caller: node.path } as never);
  return Promise.resolve(answer).then((value) => structuredClone(value));
}
