/**
 * Holds back the effects of one step of a running machine. `take` computes the step, and then releases or discards them.
 *
 * HST1. Released effects run in the order in which XState would have run them.
 * HST2. A discarded step has run no action, sent no event, and started or stopped no timer or child.
 */
import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, ExecutableActionObject, Snapshot } from "xstate";
import { EndlessLoopError } from "./loop-bounds.js";
import { systemIdOf, type SystemIds } from "./system-ids.js";

/** Computes an actor's next snapshot, and has its effects through the scope. */
export type Step = (scope: AnyActorScope) => Snapshot<unknown>;

export const STOP = { type: "xstate.stop" };
export const STOP_CHILD = "xstate.stopChild";

/** XState's own actions that take effect only after the step in any case. */
const DEFERRED_ACTIONS: ReadonlySet<string> = new Set(
  ["raise", "cancel", "sendTo", "spawnChild", "emit"].map((name) => `xstate.${name}`),
);

export class HeldStep {
  /** Why the step is to be discarded. Null once effects have run. */
  rejection: Error | null = null;
  readonly #real: AnyActorScope;
  readonly #ids: SystemIds;
  readonly #defersActions: boolean;
  readonly #effects: (() => void)[] = [];
  readonly #created = new Set<AnyActorRef>();
  readonly #stopped: AnyActorRef[] = [];
  #isHeld = true;

  /** Without `defersActions`, the first of the user's actions releases the step. */
  constructor(real: AnyActorScope, ids: SystemIds, defersActions: boolean) {
    this.#real = real;
    this.#ids = ids;
    this.#defersActions = defersActions;
  }

  /** Returns the next snapshot, or `before` with a `rejection`: an endless loop, or what `check` has returned. */
  take(before: AnyMachineSnapshot, step: Step, check: (after: AnyMachineSnapshot) => Error | null): AnyMachineSnapshot {
    const after = (this.#run(step) ?? before) as AnyMachineSnapshot;
    if (this.#isHeld && after !== before) this.rejection ??= check(after);
    if (this.rejection === null) this.#release();
    else this.#discard(before);
    return this.rejection === null ? after : before;
  }

  /** Calls `step` with a scope that holds effects. Returns null for an endless loop that can still be discarded. */
  #run(step: Step): Snapshot<unknown> | null {
    try {
      return step({
        ...this.#real,
        defer: (effect) => this.#hold(() => this.#real.defer(effect)),
        actionExecutor: (action) => this.#execute(action),
      });
    } catch (thrown) {
      if (this.#isHeld && thrown instanceof EndlessLoopError) return null;
      this.#release(); // XState runs the actions that come before an error.
      throw thrown;
    }
  }

  reject(reason: Error): void {
    if (this.#isHeld) this.rejection ??= reason;
  }

  /** Call this for each actor that is created during the step. */
  created(actor: AnyActorRef): void {
    if (this.#isHeld) this.#created.add(actor);
  }

  /** Runs the held effects. Later effects of the step are not held. @throws what an action throws */
  #release(): void {
    this.rejection = null;
    this.#end();
    for (const effect of this.#effects.splice(0)) effect(); // HST1
  }

  /** `before` is the snapshot to which the machine returns. */
  #discard(before: AnyMachineSnapshot): void {
    // HST2. The new actors were never started, but XState has registered their system ids. Only a stop frees those.
    const named = [...this.#created].filter((actor) => systemIdOf(actor) !== undefined);
    if (named.length > 0) {
      const children = Object.fromEntries(named.map((actor) => [actor.sessionId, actor]));
      const scope = { ...this.#real, actionExecutor: runAtOnce, stopChild: () => {} };
      before.machine.transition({ ...before, children }, STOP, scope);
    }
    this.#end();
  }

  #end(): void {
    this.#isHeld = false;
    for (const actor of this.#stopped.splice(0)) this.#ids.keep(actor);
  }

  #hold(effect: () => void): void {
    if (this.#isHeld) this.#effects.push(effect);
    else effect();
  }

  #execute(action: ExecutableActionObject): void {
    if (this.#isHeld && action.type === STOP_CHILD) return this.#stopChild(action);
    const isUsers = action.exec !== undefined && !DEFERRED_ACTIONS.has(action.type);
    if (isUsers && !this.#defersActions) this.#release();
    this.#hold(() => this.#real.actionExecutor(action));
  }

  /** Frees the child's system id at once, since the step may give it to a new child. XState defers the stop itself. */
  #stopChild(action: ExecutableActionObject): void {
    const child = action.params as AnyActorRef | undefined;
    if (child !== undefined && !this.#created.has(child)) this.#stopped.push(child);
    this.#ids.forget(child);
    runAtOnce(action);
    this.#hold(() => this.#real.actionExecutor({ ...action, exec: undefined }));
  }
}

function runAtOnce({ exec, info, params }: ExecutableActionObject): void {
  exec?.(info, params);
}
