/** Tells an invoked promise why it was stopped. XState aborts without a reason, so the promise gets another signal. */
import { getEventListeners } from "node:events";
import { type AnyActorLogic, type AnyActorRef, fromPromise } from "xstate";
import { tieToLease } from "../base/async/leased-signals.js";
import { guardSignal } from "../base/guarded-signal.js";
import { reportListenerError } from "./guards/guarded-listeners.js";
import { haveSameOutline } from "./logic-outline.js";
import { openMachineLeases, runPromise } from "./machine-leases.js";

/** `STATE_EXITED`: the invocation is no longer wanted. `ACTOR_MOVED`: it will start again, later or elsewhere. */
export type AbortCode = "STATE_EXITED" | "ACTOR_MOVED";

const MESSAGES: Readonly<Record<AbortCode, string>> = {
  STATE_EXITED: "the machine no longer needs the invocation",
  ACTOR_MOVED: "the invocation was interrupted, and will start again later or elsewhere",
};

export interface AbortedPromise {
  readonly result: Promise<unknown>;
  /** It listened for the abort. XState ignores its result, so it may have cleaned up and never settle. */
  readonly wasListening: boolean;
  /** It has taken `signal` from its arguments. */
  readonly hasReadSignal: boolean;
  /** The reason of its signal. */
  readonly reason: object;
}

interface PromiseRun {
  /** Null until the promise reads its signal, or is aborted. */
  controller: AbortController | null;
  /** Null while the promise's function runs, and if that has thrown. */
  result: Promise<unknown> | null;
}

const runs = new WeakMap<object, PromiseRun>();
const wrappers = new WeakMap<AnyActorLogic, AnyActorLogic>();

/**
 * Returns logic whose signal `abortPromise` aborts, if the logic is that of `fromPromise`. Returns any other logic as it is.
 */
export function withAbortReason(logic: AnyActorLogic): AnyActorLogic {
  let wrapper = wrappers.get(logic);
  if (wrapper === undefined) wrappers.set(logic, (wrapper = isFromPromise(logic) ? wrap(logic) : logic));
  return wrapper;
}

export function isPromiseLogic(logic: AnyActorLogic): boolean {
  return withAbortReason(logic) !== logic;
}

/** Aborts the signal of the promise that this actor runs, and returns that promise. Does nothing for other actors. */
export function abortPromise(self: AnyActorRef, code: AbortCode): AbortedPromise | undefined {
  const run = runs.get(self);
  if (run === undefined) return undefined;
  const hasReadSignal = run.controller !== null;
  const controller = (run.controller ??= createController(self.system));
  const wasListening = getEventListeners(controller.signal, "abort").length > 0;
  const reason = new DOMException(MESSAGES[code], "AbortError");
  controller.abort(Object.defineProperty(reason, "code", { value: code, enumerable: true }));
  return run.result === null ? undefined : { result: run.result, wasListening, hasReadSignal, reason };
}

/** The `start` of `fromPromise` is the same in every supported version. Logic that only resembles it must keep its own. */
function isFromPromise({ config, start }: AnyActorLogic): boolean {
  if (typeof config !== "function" || !String(start).includes("AbortController")) return false;
  return haveSameOutline(start, fromPromise(async () => {}).start);
}

function wrap(logic: AnyActorLogic): AnyActorLogic {
  const create = logic.config as Parameters<typeof fromPromise>[0];
  const { start } = fromPromise((args) => {
    const run: PromiseRun = { controller: null, result: null };
    runs.set(args.self, run);
    const own = {
      ...args,
      get signal(): AbortSignal {
        return (run.controller ??= createController(args.system)).signal;
      },
      set signal(value: AbortSignal) {
        Object.defineProperty(this, "signal", { value, writable: true });
      },
    };
    const isAborted = (): boolean => run.controller?.signal.aborted === true;
    run.result = runPromise(args.system, () => create(own), isAborted);
    return run.result;
  });
  return Object.setPrototypeOf({ start }, logic) as AnyActorLogic;
}

/** The signal outlives the promise, so its closures must not see the promise's input. */
function createController(system: AnyActorRef["system"]): AbortController {
  const controller = new AbortController();
  guardSignal(controller.signal, (thrown) => reportListenerError(system, thrown));
  tieToLease(controller.signal, () => openMachineLeases(system));
  return controller;
}
