/** SIGTERM and the like: the service leaves in order instead of looking like a crash. */
import { constants } from "node:os";
import { withDeadline } from "../../base/async/deadline.js";
import { InvalidOptionError } from "../../base/errors.js";
import { surface } from "../../base/mishaps.js";
import { callable, delay, known, list, record, withMethods } from "../../base/option-checks.js";
import { ignoreRepeats, onceSignal } from "../../base/repeated-signals.js";
import { SharedListeners } from "../../base/shared-listeners.js";
import { realClock } from "../../base/time/real-clock.js";
import { coreOf } from "./core/endpoint-core.js";
import { replicaLifeOf } from "./core/replica-life.js";
import { tolerateInterruptedWaits } from "./interrupted-waits.js";
import type { Node, StopOptions } from "./node.js";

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
  /** How long `before` may take before the node stops all the same, in milliseconds. @default no limit; 10_000 for an application */
  readonly beforeTimeoutMs?: number;
}

/** Of this process. */
const signalListeners = new SharedListeners<NodeJS.Signals>(new Map(), onceSignal);

const OPTIONS = ["signals", "before", "beforeTimeoutMs", "timeoutMs", "reason"] as const;

/**
 * Stops the node or client at the first of these signals. The process then ends by itself once nothing else keeps it alive; close
 * the transport and your servers after `await node.ended`. A further signal within a second is ignored; a later
 * one ends the process at once. If the stop rejects a wait such as `node.until`, and nothing catches that error,
 * the process exits normally within a second after the stop.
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
  withMethods("node", node, ["stop"]);
  const { signals, before, stop } = resolve(options);
  const off = (): void => forget.forEach((each) => each());
  const leave = async (signal: NodeJS.Signals): Promise<void> => {
    // A wrapper may pass on a terminal's SIGINT as SIGTERM.
    for (const each of signals) ignoreRepeats(each);
    off();
    tolerateInterruptedWaits(node.ended);
    announceSignal(node);
    try {
      await before();
    } catch (error) {
      surface(error, "the option before of stopOnSignals failed");
    }
    await node.stop({ reason: signal, ...stop });
  };
  const forget = signals.map((signal) => signalListeners.once(signal, () => void leave(signal)));
  void node.ended.then(off);
  return off;
}

/** Tells a replica, given as an application or as its node, that its process is about to end. */
export function announceSignal(target: object): void {
  const node = "node" in target ? (target.node as object) : target;
  replicaLifeOf(coreOf(node))?.signalled();
}

/** A mistake is to show when the service starts, not when it is to end. */
function resolve(options: StopOnSignalsOptions): {
  readonly signals: readonly NodeJS.Signals[];
  readonly before: () => unknown;
  readonly stop: StopOptions;
} {
  known("options", record("options", options), OPTIONS);
  const { signals: names = ["SIGTERM", "SIGINT"], before: given = () => {}, beforeTimeoutMs, ...stop } = options;
  callable("before", given);
  const wait = beforeTimeoutMs === undefined ? {} : { timeoutMs: delay("beforeTimeoutMs", beforeTimeoutMs) };
  const before = (): Promise<unknown> =>
    withDeadline(wait, { clock: realClock, what: "the end of before, in stopOnSignals" }, async () => given());
  const signals = list("signals", names).map((name, place) => toSignal(`signals[${place}]`, name));
  if (stop.timeoutMs !== undefined) delay("timeoutMs", stop.timeoutMs);
  if (stop.reason !== undefined && typeof stop.reason !== "string") {
    throw new InvalidOptionError("reason", stop.reason, "a text");
  }
  return { signals, before, stop };
}

/** Those that no process can handle. */
const DEADLY: ReadonlySet<string> = new Set(["SIGKILL", "SIGSTOP"]);

function toSignal(option: string, name: SignalName): NodeJS.Signals {
  if (Object.hasOwn(constants.signals, name) && !DEADLY.has(name)) return name as NodeJS.Signals;
  throw new InvalidOptionError(option, name, "the name of a signal that can be handled, such as SIGTERM");
}
