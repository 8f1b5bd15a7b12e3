/**
 * Gives the `sendParent` actions of a root actor a target, without giving that actor a parent. A real `_parent` would change
 * machines that test for one, and XState would send it the actor's end and its errors.
 *
 * The target is the _lent parent_ of the actor's system. Each `sendParent` of the machine is patched to look for one,
 * and works as before in a system that has none.
 */
import type { AnyActorRef, AnyStateMachine } from "xstate";
import { WrongStateError } from "../../base/errors.js";
import { ActionPatch, type Resolve } from "./action-patches.js";

const PARENT = Symbol("lent parent");

/** Lend this to a live or durable actor. Its `sendParent` then fails as in XState, but names the remedy. */
export const NO_PARENT = {} as AnyActorRef;

const patch = new ActionPatch(({ type, to }) => type === "xstate.sendTo" && to === "#_parent", lending);

export function lendParent(system: object, machine: AnyStateMachine, parent: AnyActorRef): void {
  Object.assign(system, { [PARENT]: parent });
  patch.applyTo(machine);
}

function lending(resolve: Resolve): Resolve {
  return (scope, ...rest) => {
    // oxlint-disable-next-line no-underscore-dangle -- XState's name
    const parent = scope.self._parent === undefined ? (scope.system as { [PARENT]?: AnyActorRef })[PARENT] : undefined;
    if (parent === undefined) return resolve(scope, ...rest);
    if (parent === NO_PARENT)
      throw new WrongStateError("a live or durable actor has no parent; use sendToNode or sendToActor");
    return resolve({ ...scope, self: { _parent: parent } as never }, ...rest);
  };
}
