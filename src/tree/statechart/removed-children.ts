/**
 * Lets `sendTo` name a finished child that was removed from `children` (FCH3). XState would throw for that id.
 *
 * XState has no hook for the lookup. So each `sendTo` of a machine that has removed a child gets a `resolve` that asks for
 * a stand-in, and works as before in an actor that has removed none. So does each `enqueueActions`, for what it enqueues.
 */
import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { definitionsOf, initialOf, withDescendants } from "./describe.js";

/** Returns the target for an id that is not among the children, or undefined if `sendTo` is to throw. */
export type StandInFinder = (id: string, presentIds: readonly string[]) => AnyActorRef | undefined;

type Resolution = [snapshot: AnyMachineSnapshot, params: unknown, enqueued?: readonly unknown[] | undefined];
type Resolve = (scope: AnyActorScope, snapshot: AnyMachineSnapshot, ...rest: unknown[]) => Resolution;

const finders = new WeakMap<AnyActorRef, StandInFinder>();
const prepared = new WeakSet<object>();

/** From now on, the actor's `sendTo` asks `find` for each id that it lacks. The actor runs `machine`. */
export function standInForRemoved(actor: AnyActorRef, machine: AnyStateMachine, find: StandInFinder): void {
  finders.set(actor, find);
  if (prepared.has(machine)) return;
  prepared.add(machine);
  for (const action of actionsOf(machine)) prepare(action);
}

function actionsOf({ root, implementations }: AnyStateMachine): unknown[] {
  const inline = withDescendants(root).flatMap((state) => [
    ...state.entry,
    ...state.exit,
    ...initialOf(state).actions,
    ...definitionsOf(state).flatMap(({ actions }) => actions),
  ]);
  return [...inline, ...Object.values(implementations.actions)];
}

function prepare(action: unknown): void {
  if (typeof action !== "function" || prepared.has(action)) return;
  const { type, resolve } = action as unknown as { readonly type?: string; readonly resolve: Resolve };
  if (type !== "xstate.sendTo" && type !== "xstate.enqueueActions") return;
  prepared.add(action);
  Reflect.set(action, "resolve", type === "xstate.sendTo" ? findingStandIns(resolve) : preparingEnqueued(resolve));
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

function preparingEnqueued(resolve: Resolve): Resolve {
  return (scope, ...rest) => {
    const resolution = resolve(scope, ...rest);
    const [, , enqueued = []] = resolution;
    if (finders.has(scope.self)) enqueued.forEach(prepare);
    return resolution;
  };
}
