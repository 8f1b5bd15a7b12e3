/**
 * Keeps an actor's listeners from ending the process. XState throws their errors again as uncaught exceptions, and does
 * the same with the actor's own error if a subscriber has no `error` callback.
 *
 * All actors share the two methods that replace `on` and `subscribe`, because a replica may run tens of thousands.
 */
import { type AnyActor, type Observer, type Subscription, toObserver } from "xstate";
import { callUser } from "../../base/mishaps.js";
import { OWNER } from "./guarded-logic.js";

/** What an actor's system must have under the key `OWNER`. */
export interface ListenerOwner {
  listenerFailed(error: unknown): void;
}

interface XStateMethods {
  readonly on: (type: string, listener: Listener<never>) => Subscription;
  readonly subscribe: (observer: Observer<unknown>) => Subscription;
}

type Listener<Value> = (value: Value) => unknown;

/** Call it before the user's code can reach the actor. */
export function guardListenersOf(actor: AnyActor): void {
  actor.on = on;
  actor.subscribe = subscribe;
}

/** Adds one of the library's own observers, which saves the guard's memory. */
export function subscribeUnguarded(actor: AnyActor, observer: Observer<unknown>): Subscription {
  return xstateMethodsOf(actor).subscribe.call(actor, observer);
}

function on(this: AnyActor, type: string, listener: Listener<never>): Subscription {
  return xstateMethodsOf(this).on.call(this, type, guarded(this, listener));
}

function subscribe(this: AnyActor, ...handlers: Parameters<typeof toObserver<unknown>>): Subscription {
  const { next, error, complete } = toObserver(...handlers);
  return subscribeUnguarded(this, {
    next: guarded(this, next),
    error: guarded(this, error),
    complete: guarded<void>(this, complete),
  });
}

function guarded<Value>({ system }: AnyActor, listener: Listener<Value> | undefined): Listener<Value> {
  if (listener === undefined) return ignore;
  const owner = Reflect.get(system, OWNER) as ListenerOwner;
  const complain = (error: unknown): void => owner.listenerFailed(error);
  return (value) => callUser(listener, value, complain);
}

function ignore(): void {}

function xstateMethodsOf(actor: AnyActor): XStateMethods {
  return Object.getPrototypeOf(actor) as XStateMethods;
}
