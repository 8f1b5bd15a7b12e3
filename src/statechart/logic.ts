/** The XState side of the ready-made actor logic: actors that are given the node that runs their system. */
import {
  type AnyActorRef,
  type CallbackActorLogic,
  type EventObject,
  fromCallback,
  fromPromise,
  type PromiseActorLogic,
} from "xstate";
import { WrongStateError } from "../base/errors.js";
import { surroundingsOf } from "./host.js";

/** Marks logic that reaches nothing but its tree, so that a generated test may run it. */
export const STAYS_IN_TREE: unique symbol = Symbol("stays in the tree");

export function stayingInTree<Logic extends object>(logic: Logic): Logic {
  return Object.assign(logic, { [STAYS_IN_TREE]: true });
}

/** `action` is the name of an action that asks. @throws WrongStateError if the system runs outside any node */
export function requireHost(system: object, action?: string): object {
  const { node } = surroundingsOf(system);
  if (node !== undefined) return node;
  throw new WrongStateError(
    action === undefined
      ? "this actor does not run in a node; outside one, replace it with machine.provide({ actors })"
      : `${action} needs a node's machine, a live actor or a durable actor; elsewhere, replace it with machine.provide({ actions })`,
  );
}

/** Promise logic. The signal aborts when the actor is stopped. */
export function hostedPromise<Output, Input>(
  run: (host: object, input: Input, signal: AbortSignal) => Promise<Output>,
): PromiseActorLogic<Output, Input> {
  const logic = fromPromise<Output, Input>(
    async ({ system, input, signal }) => await run(requireHost(system), input, signal),
  );
  return stayingInTree(logic);
}

/** Callback logic. `listen` returns the function that ends it. */
export function hostedListener(
  listen: (host: object, sendBack: (event: EventObject) => void, self: AnyActorRef) => () => void,
): CallbackActorLogic<EventObject> {
  const logic = fromCallback(({ system, sendBack, self }) => listen(requireHost(system), sendBack, self));
  return stayingInTree(logic);
}
