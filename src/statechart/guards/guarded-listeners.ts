/**
 * Keeps an actor's listeners from ending the process. XState throws their errors again as uncaught exceptions, and does
 * the same with the actor's own error if a subscriber has no `error` callback.
 *
 * All actors share the methods that replace theirs, because a replica may run tens of thousands.
 */
import { type AnyActor, type InspectionEvent, type Observer, type Subscription, toObserver } from "xstate";
import { callUser, type Complain, propertyOf } from "../../base/mishaps.js";
import { OWNER } from "./system-owner.js";

/** What an actor's system must have under the key `OWNER`. */
export interface ListenerOwner {
  listenerFailed(error: unknown): void;
}

interface XStateMethods {
  readonly on: (type: string, listener: Listener<never>) => Subscription;
  readonly subscribe: (observer: Observer<unknown>) => Subscription;
  /** Older versions of XState lack it. */
  readonly select?: (...args: unknown[]) => Selection;
}

interface Selection {
  readonly subscribe: (observer: Observer<unknown> | Listener<unknown>) => Subscription;
}

type Listener<Value> = (value: Value) => unknown;
type Inspect = (observer: Observer<InspectionEvent> | Listener<InspectionEvent>) => Subscription;

/** Logs an error of the user's code that fails no actor. */
export function reportListenerError(system: object, error: unknown): void {
  (Reflect.get(system, OWNER) as ListenerOwner).listenerFailed(error);
}

/** Handles the rejection of what the user's code has returned, if that is a promise. */
export function whenRejected(result: unknown, complain: Complain): void {
  if (typeof propertyOf(result, "then") === "function") callUser(() => result, undefined, complain);
}

/** Call it before the user's code can reach the actor. */
export function guardListenersOf(actor: AnyActor): void {
  actor.on = on;
  actor.subscribe = subscribe;
  guardSelectionsOf(actor);
}

/** XState drops the promise of a selection's listener, so a guard of `subscribe` cannot see its rejection. */
export function guardSelectionsOf(actor: AnyActor): void {
  if (xstateMethodsOf(actor).select !== undefined) Reflect.set(actor, "select", select);
}

/** Adds one of the library's own observers, which saves the guard's memory. */
export function subscribeUnguarded(actor: AnyActor, observer: Observer<unknown>): Subscription {
  return xstateMethodsOf(actor).subscribe.call(actor, observer);
}

function on(this: AnyActor, type: string, listener: Listener<never>): Subscription {
  return xstateMethodsOf(this).on.call(this, type, guarded(this.system, listener));
}

function subscribe(this: AnyActor, ...handlers: Parameters<typeof toObserver<unknown>>): Subscription {
  const { next, error, complete } = toObserver(...handlers);
  return subscribeUnguarded(this, {
    next: guarded(this.system, next),
    error: guarded(this.system, error),
    complete: guarded<void>(this.system, complete),
  });
}

function select(this: AnyActor, ...args: unknown[]): Selection {
  const selection = xstateMethodsOf(this).select?.apply(this, args) as Selection;
  return {
    ...selection,
    subscribe: (observer) => selection.subscribe(guarded(this.system, toObserver(observer).next)),
  };
}

/** Returns a listener that logs the errors of the given one. */
export function guarded<Value>(system: object, listener: Listener<Value> | undefined): Listener<Value> {
  if (listener === undefined) return ignore;
  const complain = (error: unknown): void => reportListenerError(system, error);
  return (value) => callUser(listener, value, complain);
}

function ignore(): void {}

function xstateMethodsOf(actor: AnyActor): XStateMethods {
  return Object.getPrototypeOf(actor) as XStateMethods;
}

// Inspectors

/** Guards the observers that `system.inspect` adds from now on. */
export function guardInspectorsOf(system: AnyActor["system"]): void {
  system.inspect = inspect.bind(system, system.inspect);
}

function inspect(this: object, add: Inspect, observer: Parameters<Inspect>[0]): Subscription {
  return add.call(this, guarded(this, toObserver(observer).next));
}
