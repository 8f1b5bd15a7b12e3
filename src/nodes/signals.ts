/** SIGTERM and the like: the service leaves in order instead of looking like a crash. */
import { constants } from "node:os";
import { type WaitOptions, withDeadline } from "../base/async/deadline.js";
import { InvalidOptionError } from "../base/errors.js";
import { codeOf, propertyOf, surface, withCode } from "../base/mishaps.js";
import { callable, delay, known, list, record, withMethods } from "../base/option-checks.js";
import { ignoreRepeats, onceSignal } from "../base/repeated-signals.js";
import { SharedListeners } from "../base/shared-listeners.js";
import { realClock } from "../base/time/real-clock.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import { exitAfterFailure } from "./failure-exit.js";
import { tolerateInterruptedWaits } from "./interrupted-waits.js";
import type { Node, StopOptions } from "../node-api/node.js";
import { type HttpServer, ServerCloser } from "./server-closer.js";
import { closesOwnSockets } from "../node-api/own-sockets.js";
import { replicaContextOf } from "../node-api/replica-context.js";
import { dismissedNodes } from "../tree/node/core/stop-cause.js";

/** Such as SIGTERM; a type of our own, since `NodeJS.Signals` is there only with `@types/node`. */
export type SignalName = `SIG${string}`;

export interface StopOnSignalsOptions extends Omit<StopOptions, "signal"> {
  /** The process signals that start the stop. @default ["SIGTERM", "SIGINT"] */
  readonly signals?: readonly SignalName[];
  /**
   * Runs before the node stops, for example to close a server that still needs the node. The node stops when the
   * returned promise resolves or rejects. @default nothing
   */
  readonly before?: () => unknown;
  /**
   * An HTTP or HTTP/2 server that closes before the stop, alongside `before`. Requests in flight are answered; idle
   * connections and the streams of the dashboard and the gateway end. It also closes if the node ends otherwise:
   * within `beforeTimeoutMs` if the parent shuts down a remote child, as in a handover, and else within a second.
   * In a replica with live actors, WebSockets stay open until their actors end. @default none
   */
  readonly server?: HttpServer;
  /** How long `before` and `server` may take before the node stops all the same, in milliseconds. @default no limit; 10_000 for an application or `server` */
  readonly beforeTimeoutMs?: number;
}

/** Of this process. */
const signalListeners = new SharedListeners<NodeJS.Signals>(new Map(), onceSignal);

/** With the default `shutdownTimeoutMs`, a stop then fits into the 30 seconds that Kubernetes gives a pod. */
export const BEFORE_TIMEOUT_MS = 10_000;

/** How long a process may take to end by itself, once its node, its requests and `before` have ended. */
const OWN_EXIT_MS = 5_000;

/** Whether a signal has begun a stop in this process, which then ends only by itself. */
let hasSignalledRunningNode = false;

const OPTIONS = ["signals", "server", "before", "beforeTimeoutMs", "timeoutMs", "reason"] as const;

/**
 * Stops the node or client at the first of these signals. The process then ends by itself once nothing else keeps it alive; close
 * the transport after `await node.ended`. A further signal within a second is ignored; a later
 * one ends the process at once. If the stop rejects a wait such as `node.until`, and nothing catches that error,
 * the process exits normally within a second after the stop.
 *
 * If the node fails for good, the exit code becomes 1, or 75 if a dependency or the transport is gone. A process that still
 * runs five seconds later then exits, unless this function watches another running node. To handle the failure yourself,
 * call the returned function.
 *
 * A signal that arrives while `server` answers its last requests after a handover also runs `before`. If the process
 * still runs five seconds after both have finished, the signal ends it.
 *
 * A signal that arrives before this call, for example during `startApp`, ends the process at once. If your program
 * has its own listener for a signal, a repeat of that signal does not end the process.
 *
 * @returns a function that stops listening
 * @throws InvalidOptionError
 */
export function stopOnSignals(
  node: Pick<Node, "stop"> & { readonly ended: Promise<string> },
  options: StopOnSignalsOptions = {},
): () => void {
  const stopListening = listenForSignals(node, options);
  const stopWatching = exitAfterFailure(nameOf(node), node.ended);
  return () => {
    stopListening();
    stopWatching();
  };
}

/** What a node or an application has in common with its successor in this process. */
function nameOf(target: object): string {
  return String(propertyOf(target, "name") ?? propertyOf(target, "path"));
}

/** As `stopOnSignals`, but leaves the process alone after a failure. */
export function listenForSignals(
  node: Pick<Node, "stop"> & { readonly ended: Promise<string> },
  options: StopOnSignalsOptions,
): () => void {
  withMethods("node", node, ["stop"]);
  const { signals, closer, before, beforeTimeoutMs, stop } = resolve(node, options);
  /** Null while the node runs. Afterwards, the signals that only this module keeps from ending the process. */
  let deferred: readonly NodeJS.Signals[] | null = null;
  const off = (): void => forget.forEach((each) => each());
  const leave = async (signal: NodeJS.Signals): Promise<void> => {
    // A wrapper may pass on a terminal's SIGINT as SIGTERM.
    for (const each of signals) ignoreRepeats(each);
    off();
    const isDeferred = deferred?.includes(signal) === true;
    if (deferred === null) hasSignalledRunningNode = true;
    tolerateInterruptedWaits(node.ended);
    announceSignal(node);
    try {
      await before();
    } catch (error) {
      surface(error, "the option before of stopOnSignals failed");
    }
    await node.stop({ reason: signal, ...stop });
    if (!isDeferred) return;
    await finished;
    setTimeout(() => isUndone || raiseAgain(signal), OWN_EXIT_MS).unref();
  };
  const forget = signals.map((signal) => signalListeners.once(signal, () => void leave(signal)));
  const stopTracking = closer?.track();
  let isUndone = false;
  const finish = async (): Promise<void> => {
    deferred = signals.filter((signal) => process.listenerCount(signal) === 1);
    if (isUndone || closer === undefined) return off();
    // A deploy signals the old process soon after the handover, so listen until the requests are answered.
    const core = coreOf(nodeOf(node));
    if (core !== undefined && dismissedNodes.has(core)) await closer.destroy(beforeTimeoutMs);
    else void closer.destroy();
    off();
  };
  const finished = node.ended.then(finish);
  return () => {
    isUndone = true;
    off();
    stopTracking?.();
  };
}

/** Ends the process as the signal would have, had no request been open after the handover. */
function raiseAgain(signal: NodeJS.Signals): void {
  if (hasSignalledRunningNode || process.listenerCount(signal) > 0) return;
  process.kill(process.pid, signal);
}

/** Tells the node's parent, and a replica, that the process is about to end. `target` is a node or an application. */
export function announceSignal(target: object): void {
  const core = coreOf(nodeOf(target));
  replicaContextOf(core)?.life.signalled();
  if (core?.isClient === false) core.owner?.reporter.announceSignal();
}

function nodeOf(target: object): object {
  return "node" in target ? (target.node as object) : target;
}

async function prepareStop(target: object, closer: ServerCloser | undefined, before: () => unknown): Promise<void> {
  const core = coreOf(nodeOf(target));
  const closed = core !== undefined && closesOwnSockets.has(core) ? closer?.closeRequests() : closer?.close();
  try {
    await before();
  } finally {
    await closed;
  }
}

/** A WebSocket stays open for as long as its client likes, so one that outlasts the wait is no failure. */
async function prepareStopWithin(
  wait: WaitOptions,
  target: object,
  closer: ServerCloser | undefined,
  before: () => unknown,
): Promise<void> {
  let hasBeforeSucceeded = false;
  const runBefore = async (): Promise<void> => {
    await before();
    hasBeforeSucceeded = true;
  };
  const what = "the end of before, in stopOnSignals";
  try {
    await withDeadline(wait, { clock: realClock, what }, () => prepareStop(target, closer, runBefore));
  } catch (error) {
    if (!hasBeforeSucceeded) throw error;
    if (closer?.hasOnlyUpgraded === true) return;
    const problem = `a request is still open after ${wait.timeoutMs} ms, and may be cut off; raise beforeTimeoutMs`;
    surface(withCode(new Error(problem), codeOf(error)), "the server of stopOnSignals has not closed");
  }
}

/** A mistake is to show when the service starts, not when it is to end. */
function resolve(
  target: object,
  options: StopOnSignalsOptions,
): {
  readonly signals: readonly NodeJS.Signals[];
  readonly closer: ServerCloser | undefined;
  readonly before: () => unknown;
  readonly beforeTimeoutMs: number | undefined;
  readonly stop: StopOptions;
} {
  known("options", record("options", options), OPTIONS);
  const { signals: names = ["SIGTERM", "SIGINT"], before: given = () => {}, server, ...rest } = options;
  const { beforeTimeoutMs = server && BEFORE_TIMEOUT_MS, ...stop } = rest;
  const closer = server === undefined ? undefined : new ServerCloser(server);
  callable("before", given);
  const wait = beforeTimeoutMs === undefined ? {} : { timeoutMs: delay("beforeTimeoutMs", beforeTimeoutMs) };
  const before = (): Promise<void> => prepareStopWithin(wait, target, closer, given);
  const signals = list("signals", names).map((name, place) => toSignal(`signals[${place}]`, name));
  if (stop.timeoutMs !== undefined) delay("timeoutMs", stop.timeoutMs);
  if (stop.reason !== undefined && typeof stop.reason !== "string") {
    throw new InvalidOptionError("reason", stop.reason, "a text");
  }
  return { signals, closer, before, beforeTimeoutMs, stop };
}

/** Those that no process can handle. */
const DEADLY: ReadonlySet<string> = new Set(["SIGKILL", "SIGSTOP"]);

function toSignal(option: string, name: SignalName): NodeJS.Signals {
  if (Object.hasOwn(constants.signals, name) && !DEADLY.has(name)) return name as NodeJS.Signals;
  throw new InvalidOptionError(option, name, "the name of a signal that can be handled, such as SIGTERM");
}
