/**
 * Follows a step's executor or an actor's promise from the abort of its signal to its end. The code is abandoned when its
 * grace period is over, and named as left behind if its node ends first.
 */
import { DELAY_MAX_MS } from "../../../base/option-checks.js";
import { setLimit } from "../../../base/time/manual-clock.js";
import { abandonHandler, type AwaitedHandler, logLeftBehind } from "./abandoned-handlers.js";
import type { NodeCore } from "./core.js";
import { coreOf } from "./endpoint-core.js";

export interface EndingNode {
  readonly ended: Promise<unknown>;
}

export interface AbortedHandler extends AwaitedHandler {
  /** How long it may still run, in milliseconds. With `Infinity` it is never abandoned. */
  readonly graceMs: number;
  /** It may end without a sign, so its abandonment is only logged, and does not count against liveness. */
  readonly mayHaveEnded?: boolean;
  /** Frees what it holds. Called once: at its end, at the end of its grace period, or at the end of the node. */
  readonly release: () => void;
}

/** For each aborted handler that still runs, what the node's end calls. */
const endListeners = new WeakMap<NodeCore, Set<() => void>>();

/** Call the returned function when the handler ends. */
export function followAborted(node: EndingNode | undefined, handler: AbortedHandler): () => void {
  const core = node && coreOf(node);
  if (node === undefined || core === undefined) {
    handler.release();
    return () => {};
  }
  const listeners = listenersOf(node, core);
  let unlist: (() => void) | undefined;
  const release = (): void => {
    stopTimer();
    if (listeners.delete(leave)) handler.release();
  };
  const leave = (): void => {
    logLeftBehind(core, handler);
    release();
  };
  const abandon = (): void => {
    unlist = abandonHandler(core, handler);
    if (handler.mayHaveEnded === true) unlist();
    release();
  };
  const stopTimer = afterGrace(core, handler.graceMs, abandon);
  listeners.add(leave);
  return () => {
    unlist?.();
    release();
  };
}

/** Calls `abandon` when a handler's grace period is over, unless the returned function is called first. */
export function afterGrace({ options: { clock } }: NodeCore, graceMs: number, abandon: () => void): () => void {
  if (graceMs === Infinity) return () => {};
  const timer = setLimit(clock, abandon, Math.min(graceMs, DELAY_MAX_MS));
  return () => clock.clearTimeout(timer);
}

function listenersOf(node: EndingNode, core: NodeCore): Set<() => void> {
  const known = endListeners.get(core);
  if (known !== undefined) return known;
  const listeners = new Set<() => void>();
  endListeners.set(core, listeners);
  void node.ended.then(() => {
    endListeners.delete(core);
    return listeners.forEach((listener) => listener());
  });
  return listeners;
}
