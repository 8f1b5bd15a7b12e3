/** Work that services run beside a node's handlers, and that an orderly stop waits for. */
import { NODE_DEFAULTS } from "../options/defaults.js";
import type { NodeCore } from "./core.js";
import { coreOf } from "./endpoint-core.js";

type Drain = () => Promise<void>;

const drains = new WeakMap<NodeCore, Set<Drain>>();

/**
 * Calls `drain` when the endpoint begins an orderly stop. The stop waits for the result as it waits for handlers, before it
 * ends children and runs `onStop` hooks; the endpoint can make calls meanwhile. Other ends skip `drain`, so keep an `onStop`
 * hook as well. Returns a function that unregisters.
 */
export function onDrain(endpoint: object, drain: Drain): () => void {
  const core = coreOf(endpoint);
  if (core === undefined) return () => {};
  const registered = drains.get(core) ?? new Set();
  drains.set(core, registered.add(drain));
  return () => void registered.delete(drain);
}

/** Starts every registered drain. Returns null if there is none; the promise never rejects. */
export function drainBackgroundWork(core: NodeCore): Promise<unknown> | null {
  const registered = Array.from(drains.get(core) ?? []);
  if (registered.length === 0) return null;
  const report = (error: unknown): void => core.complain("finishing background work", error);
  return Promise.all(registered.map((drain) => (async () => drain())().catch(report)));
}

const refusalListeners = new WeakMap<NodeCore, Set<() => void>>();

/** Calls `listener` when `drain()` makes the node refuse new commands. Returns a function that unregisters. */
export function onRefusingCommands(core: NodeCore, listener: () => void): () => void {
  const listeners = refusalListeners.get(core) ?? new Set();
  refusalListeners.set(core, listeners.add(listener));
  return () => void listeners.delete(listener);
}

export function tellRefusingCommands(core: NodeCore): void {
  for (const listener of refusalListeners.get(core) ?? []) listener();
}

/** The endpoint's resolved `shutdownTimeoutMs`. */
export function shutdownMsOf(endpoint: object): number {
  return coreOf(endpoint)?.options.shutdownTimeoutMs ?? NODE_DEFAULTS.shutdownTimeoutMs;
}
