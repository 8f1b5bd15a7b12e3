/**
 * Lets `sendTo` name a finished child that was removed from `children` (FCH3). XState would throw for that id.
 *
 * Each `sendTo` of a machine that has removed a child is patched to ask for a stand-in. It works as before in an actor that
 * has removed none.
 */
import type { AnyActorRef, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { ActionPatch, type Resolve } from "./action-patches.js";

/** Returns the target for an id that is not among the children, or undefined if `sendTo` is to throw. */
export type StandInFinder = (id: string, presentIds: readonly string[]) => AnyActorRef | undefined;

const finders = new WeakMap<AnyActorRef, StandInFinder>();
const patch = new ActionPatch(({ type }) => type === "xstate.sendTo", findingStandIns);

/** From now on, the actor's `sendTo` asks `find` for each id that it lacks. The actor runs `machine`. */
export function standInForRemoved(actor: AnyActorRef, machine: AnyStateMachine, find: StandInFinder): void {
  finders.set(actor, find);
  patch.applyTo(machine);
}

function findingStandIns(resolve: Resolve): Resolve {
  return (scope, snapshot, ...rest) => {
    const find = finders.get(scope.self);
    if (find === undefined) return resolve(scope, snapshot, ...rest);
    const children = new Proxy(snapshot.children as Record<string, AnyActorRef | undefined>, {
      get: (present, id: string) => present[id] ?? find(id, Object.keys(present)),
    });
    const [, params] = resolve(scope, { ...snapshot, children } as AnyMachineSnapshot, ...rest);
    return [snapshot, params];
  };
}
