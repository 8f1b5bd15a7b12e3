/**
 * Guards the logic of an _invocation_: a promise, callback or observable. Its code runs in timers and socket handlers,
 * where XState leaves an error to end the process, and XState does not stop an invocation that has failed.
 *
 * GIN1. An async callback, `receive` listener, observable factory or `subscribe` that rejects fails its actor, as one that
 *       throws does. So does an `emit` without an event.
 * GIN2. An actor that fails is stopped too: its cleanup runs, or its signal aborts. What it sends from then on is dropped,
 *       because its parent may have started a successor.
 */
import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyEventObject,
  fromCallback,
  fromEventObservable,
  fromObservable,
  isMachineSnapshot,
  type Observer,
  type Snapshot,
  type Subscribable,
  type Subscription,
} from "xstate";
import { type Complain, propertyOf } from "../../base/mishaps.js";
import { abortPromise, withAbortReason } from "../abort.js";
import { isMachine } from "../describe.js";
import { reportListenerError, whenRejected } from "./guarded-listeners.js";
import { STOP } from "./held-step.js";
import { haveSameOutline } from "../logic-outline.js";
import { rejectStandIn, untypedError } from "./untyped-events.js";

type Callback = Parameters<typeof fromCallback<AnyEventObject>>[0];
type Source = Subscribable<AnyEventObject>;
type Observe = (args: ObservableArguments) => Source;

interface ObservableArguments {
  readonly self: AnyActorRef;
}

/** The event at which an invocation throws its `error`. */
export const FAIL = "xstate.error.invocation";

const wrappers = new WeakMap<AnyActorLogic, AnyActorLogic>();
const failedActors = new WeakSet<object>();

/** Returns a machine, and logic without a `start`, as it is. */
export function withInvocationGuards(logic: AnyActorLogic): AnyActorLogic {
  if (logic.start === undefined || isMachine(logic)) return logic;
  let wrapper = wrappers.get(logic);
  if (wrapper === undefined) {
    wrapper = guard(
      isFromCallback(logic) ? withGuardedCallback(logic) : (withGuardedObservable(logic) ?? withAbortReason(logic)),
    );
    wrappers.set(logic, wrapper);
  }
  return wrapper;
}

/** The logic may be frozen, or an instance of a class with private fields. */
function guard(logic: AnyActorLogic): AnyActorLogic {
  const own: AnyActorLogic = {
    getInitialSnapshot: logic.getInitialSnapshot.bind(logic),
    getPersistedSnapshot: logic.getPersistedSnapshot?.bind(logic),
    start: (snapshot, scope) => startLogic(logic, snapshot, scope),
    transition: (before: Snapshot<unknown>, event: AnyEventObject, scope) => step(logic, before, event, scope),
  };
  if (logic.restoreSnapshot !== undefined) own.restoreSnapshot = logic.restoreSnapshot.bind(logic);
  return Object.setPrototypeOf(own, logic) as AnyActorLogic;
}

function startLogic(logic: AnyActorLogic, snapshot: Snapshot<unknown>, scope: AnyActorScope): void {
  try {
    logic.start?.(snapshot, { ...scope, emit: (event) => emitChecked(scope, event) });
  } catch (thrown) {
    failedActors.add(scope.self); // GIN2
    throw thrown;
  }
}

function step(logic: AnyActorLogic, before: Snapshot<unknown>, event: AnyEventObject, scope: AnyActorScope): unknown {
  try {
    if (event.type === FAIL) throw event["error"];
    rejectStandIn(event);
    return logic.transition(before, event, scope);
  } catch (thrown) {
    failedActors.add(scope.self);
    if (event.type !== STOP.type && !isMachineSnapshot(before)) cleanUp(logic, before, scope); // GIN2
    throw thrown;
  }
}

/** The first error stays the actor's, so that of its cleanup is only logged. */
function cleanUp(logic: AnyActorLogic, before: Snapshot<unknown>, scope: AnyActorScope): void {
  abortPromise(scope.self, "STATE_EXITED");
  try {
    logic.transition(before, STOP, scope);
  } catch (thrown) {
    reportListenerError(scope.system, thrown);
  }
}

function emitChecked(scope: AnyActorScope, event: AnyEventObject | null | undefined): void {
  if (event === null || event === undefined) fail(scope.self, untypedError(event)); // GIN1
  else scope.emit(event);
}

/** The error of an actor that has ended is only logged. */
function fail(self: AnyActorRef, error: unknown): void {
  if (propertyOf(self.getSnapshot(), "status") === "active") self.send({ type: FAIL, error });
  else reportListenerError(self.system, error);
}

// Callbacks

/** Logic that wraps a callback, or only resembles one, must keep its own methods. */
function isFromCallback({ config, start, transition }: AnyActorLogic): boolean {
  if (typeof config !== "function" || !String(start).includes("sendBack")) return false;
  const known = fromCallback(() => {});
  return haveSameOutline(start, known.start) && haveSameOutline(transition, known.transition);
}

/** Both methods come from one copy of XState, because they share its table of listeners. */
function withGuardedCallback(logic: AnyActorLogic): AnyActorLogic {
  const { start, transition } = fromCallback<AnyEventObject>((args) => runCallback(logic.config as Callback, args));
  return Object.setPrototypeOf({ start, transition }, logic) as AnyActorLogic;
}

function runCallback(callback: Callback, args: Parameters<Callback>[0]): ReturnType<Callback> {
  const { self, sendBack, receive } = args;
  const failSelf: Complain = (error) => fail(self, error);
  const cleanup = callback({
    ...args,
    sendBack: (event) => void (failedActors.has(self) || sendBack(event)), // GIN2
    receive: (listener) => receive((event) => whenRejected(listener(event), failSelf)),
  });
  whenRejected(cleanup, failSelf); // GIN1
  if (typeof cleanup !== "function") return cleanup;
  return () => whenRejected(cleanup(), (error) => reportListenerError(self.system, error));
}

// Observables

/** Returns undefined for logic that XState has not made from an observable. */
function withGuardedObservable(logic: AnyActorLogic): AnyActorLogic | undefined {
  if (typeof logic.config !== "function" || !String(logic.start).includes("subscribe")) return undefined;
  const create = (args: ObservableArguments): Source => guardedSource(logic.config as Observe, args);
  const candidates = [fromObservable(create), fromEventObservable(create)];
  const known = candidates.find(({ start }) => haveSameOutline(start, logic.start));
  return known && (Object.setPrototypeOf({ start: known.start }, logic) as AnyActorLogic);
}

function guardedSource(observe: Observe, args: ObservableArguments): Source {
  const { self } = args;
  const failSelf: Complain = (error) => fail(self, error);
  const source = observe(args);
  whenRejected(source, failSelf); // GIN1
  const subscribe = (observer: unknown): Subscription => {
    const subscription = source.subscribe(observer as Observer<AnyEventObject>);
    whenRejected(subscription, failSelf); // GIN1
    return {
      unsubscribe: () => whenRejected(subscription.unsubscribe(), (error) => reportListenerError(self.system, error)),
    };
  };
  return { subscribe };
}
