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
  return register(drains, endpoint, drain);
}

function register<Listener>(all: WeakMap<NodeCore, Set<Listener>>, endpoint: object, listener: Listener): () => void {
  const core = coreOf(endpoint);
  if (core === undefined) return () => {};
  const registered = all.get(core) ?? new Set();
  all.set(core, registered.add(listener));
  return () => void registered.delete(listener);
}

/** Starts every registered drain. Returns null if there is none; the promise never rejects. */
export function drainBackgroundWork(core: NodeCore): Promise<unknown> | null {
  return startAll(drains, core);
}

function startAll(all: WeakMap<NodeCore, Set<Drain>>, core: NodeCore): Promise<unknown> | null {
  const registered = Array.from(all.get(core) ?? []);
  if (registered.length === 0) return null;
  const report = (error: unknown): void => core.complain("finishing background work", error);
  return Promise.all(registered.map((drain) => (async () => drain())().catch(report)));
}

const preparations = new WeakMap<NodeCore, Set<Drain>>();

/**
 * Calls `prepare` first in an orderly stop. The endpoint works as before until the result settles, for at most half of the
 * stop's time. Returns a function that unregisters.
 */
export function onPrepareStop(endpoint: object, prepare: Drain): () => void {
  return register(preparations, endpoint, prepare);
}

/** Starts every registered preparation. Returns null if there is none; the promise never rejects. */
export function prepareStop(core: NodeCore): Promise<unknown> | null {
  return startAll(preparations, core);
}

const callEndListeners = new WeakMap<NodeCore, Set<() => void>>();

/**
 * Calls `listener` when an orderly stop waits no longer: next it rejects the endpoint's calls and runs the `onStop` hooks.
 * Returns a function that unregisters.
 */
export function onEndingCalls(endpoint: object, listener: () => void): () => void {
  return register(callEndListeners, endpoint, listener);
}

export function tellEndingCalls(core: NodeCore): void {
  for (const listener of callEndListeners.get(core) ?? []) listener();
}

const lastAnswers = new WeakMap<NodeCore, Set<Drain>>();

/**
 * Calls `answer` just before an orderly stop ends the calls that the endpoint serves as lost. The stop waits for the
 * result, so it must settle soon. Returns a function that unregisters.
 */
export function onLastAnswers(endpoint: object, answer: Drain): () => void {
  return register(lastAnswers, endpoint, answer);
}

/** Returns null if nothing is registered; the promise never rejects. */
export function askLastAnswers(core: NodeCore): Promise<unknown> | null {
  return startAll(lastAnswers, core);
}

const callFailureListeners = new WeakMap<NodeCore, Set<(code: string) => void>>();

/**
 * Calls `listener` when one of the endpoint's own calls ends without an answer from a handler, before the caller learns of
 * it. Returns a function that unregisters.
 */
export function onCallFailure(endpoint: object, listener: (code: string) => void): () => void {
  return register(callFailureListeners, endpoint, listener);
}

/** The listeners run in a microtask, because the caller may be in the middle of a step. */
export function tellCallFailure(core: NodeCore, code: string): void {
  for (const listener of callFailureListeners.get(core) ?? []) void Promise.resolve(code).then(listener);
}

const sessionListeners = new WeakMap<NodeCore, Set<() => void>>();

/** Calls `listener` when the endpoint has opened a session with its parent. Returns a function that unregisters. */
export function onParentSession(endpoint: object, listener: () => void): () => void {
  return register(sessionListeners, endpoint, listener);
}

/** The listeners run in a turn of their own, because the session is still being set up. */
export function tellParentSession(core: NodeCore): void {
  for (const listener of sessionListeners.get(core) ?? []) core.options.clock.defer(listener);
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
