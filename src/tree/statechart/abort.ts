/** Tells an invoked promise why it was stopped. XState aborts without a reason, so the promise gets another signal. */
import { getEventListeners } from "node:events";
import { type AnyActorLogic, fromPromise } from "xstate";
import { guardSignal } from "../../base/guarded-signal.js";
import { reportListenerError } from "./guarded-listeners.js";
import { haveSameOutline } from "./logic-outline.js";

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
}

const controllers = new WeakMap<object, AbortController>();
const results = new WeakMap<object, Promise<unknown>>();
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
export function abortPromise(self: object, code: AbortCode): AbortedPromise | undefined {
  const controller = controllers.get(self);
  if (controller === undefined) return undefined;
  const wasListening = getEventListeners(controller.signal, "abort").length > 0;
  const reason = new DOMException(MESSAGES[code], "AbortError");
  controller.abort(Object.defineProperty(reason, "code", { value: code, enumerable: true }));
  const result = results.get(self);
  return result && { result, wasListening };
}

/** The `start` of `fromPromise` is the same in every supported version. Logic that only resembles it must keep its own. */
function isFromPromise({ config, start }: AnyActorLogic): boolean {
  if (typeof config !== "function" || !String(start).includes("AbortController")) return false;
  return haveSameOutline(start, fromPromise(async () => {}).start);
}

function wrap(logic: AnyActorLogic): AnyActorLogic {
  const create = logic.config as Parameters<typeof fromPromise>[0];
  const { start } = fromPromise((args) => {
    const controller = new AbortController();
    controllers.set(args.self, controller);
    // The signal outlives the promise, and must not keep its input alive.
    const { system } = args;
    guardSignal(controller.signal, (thrown) => reportListenerError(system, thrown));
    const result = Promise.resolve(create({ ...args, signal: controller.signal }));
    results.set(args.self, result);
    return result;
  });
  return Object.setPrototypeOf({ start }, logic) as AnyActorLogic;
}
