/**
 * XState has no hook around its own actions. So a _patch_ replaces the `resolve` of each action of one type in a machine,
 * and of those that the machine's `enqueueActions` enqueue. Actions are shared, so a patch stays for all who use them.
 */
import type { AnyActorScope, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { definitionsOf, initialOf, withDescendants } from "../describe.js";

type Resolution = [snapshot: AnyMachineSnapshot, params: unknown, enqueued?: readonly unknown[] | undefined];
export type Resolve = (scope: AnyActorScope, snapshot: AnyMachineSnapshot, ...rest: unknown[]) => Resolution;

/** One of XState's own actions, with the fields that it leaves out of its types. */
export interface BuiltinAction {
  readonly type?: string;
  readonly to?: unknown;
  readonly assignment?: unknown;
  readonly resolve: Resolve;
}

export class ActionPatch {
  readonly #matches: (action: BuiltinAction) => boolean;
  readonly #wrap: (resolve: Resolve) => Resolve;
  /** The machines and actions that have the patch. */
  readonly #patched = new WeakSet<object>();

  constructor(matches: (action: BuiltinAction) => boolean, wrap: (resolve: Resolve) => Resolve) {
    this.#matches = matches;
    this.#wrap = wrap;
  }

  applyTo(machine: AnyStateMachine): void {
    if (this.#patched.has(machine)) return;
    this.#patched.add(machine);
    for (const action of builtinActionsOf(machine)) this.#patch(action);
  }

  #patch(action: BuiltinAction): void {
    const isQueue = action.type === "xstate.enqueueActions";
    if ((!isQueue && !this.#matches(action)) || this.#patched.has(action)) return;
    this.#patched.add(action);
    Reflect.set(action, "resolve", isQueue ? this.#patchingEnqueued(action.resolve) : this.#wrap(action.resolve));
  }

  #patchingEnqueued(resolve: Resolve): Resolve {
    return (...args) => {
      const resolution = resolve(...args);
      const [, , enqueued = []] = resolution;
      for (const action of enqueued) if (isBuiltin(action)) this.#patch(action);
      return resolution;
    };
  }
}

export function builtinActionsOf({ root, implementations }: AnyStateMachine): BuiltinAction[] {
  const inline: unknown[] = withDescendants(root).flatMap((state) => [
    ...state.entry,
    ...state.exit,
    ...initialOf(state).actions,
    ...definitionsOf(state).flatMap(({ actions }) => actions),
  ]);
  return [...inline, ...Object.values(implementations.actions)].filter(isBuiltin);
}

function isBuiltin(action: unknown): action is BuiltinAction {
  return typeof action === "function" && "resolve" in action;
}
