/**
 * Holds back the effects of one step of a running machine. `take` computes the step, and then releases or discards them.
 *
 * HST1. Released effects run in the order in which XState would have run them.
 * HST2. A discarded step has run no action, sent no event, and started or stopped no timer or child.
 * HST3. Unless it _defers_ the user's actions, the first of them releases the step, which then cannot be rejected.
 */
import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, ExecutableActionObject, Snapshot } from "xstate";
import { EndlessLoopError } from "./loop-bounds.js";
import { holdsLiveObject } from "./plain-context.js";
import { systemIdOf, type SystemIds } from "./system-ids.js";
import { type MachineView, viewOf } from "./view.js";

/** Returns why the step from one view to the other is rejected, or null to accept it. */
export type StepCheck = (after: MachineView, before: MachineView) => Error | null;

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
  readonly #check: StepCheck | null;
  readonly #deferActions: boolean | null;
  readonly #ids: SystemIds;
  readonly #effects: (() => void)[] = [];
  readonly #created = new Set<AnyActorRef>();
  readonly #stopped: AnyActorRef[] = [];
  #isHeld = true;

  /** If `deferActions` is null, a step with a check defers actions, unless the context has a live object. */
  constructor(check: StepCheck | null, deferActions: boolean | null, ids: SystemIds) {
    this.#check = check;
    this.#deferActions = deferActions;
    this.#ids = ids;
  }

  /** Returns the next snapshot, or `before` with a `rejection`: an endless loop, or what the check has returned. */
  take(before: AnyMachineSnapshot, real: AnyActorScope, step: Step): AnyMachineSnapshot {
    const after = (this.#run(before, real, step) ?? before) as AnyMachineSnapshot;
    if (this.#isHeld && after !== before) this.rejection ??= this.#check?.(viewOf(after), viewOf(before)) ?? null;
    if (this.rejection === null) this.#release();
    else this.#discard(before, real);
    return this.rejection === null ? after : before;
  }

  /** Calls `step` with a scope that holds effects. Returns null for an endless loop that can still be discarded. */
  #run(before: AnyMachineSnapshot, real: AnyActorScope, step: Step): Snapshot<unknown> | null {
    const defersActions = this.#deferActions ?? (this.#check !== null && !holdsLiveObject(before.context));
    try {
      return step({
        ...real,
        defer: (effect) => this.#hold(() => real.defer(effect)),
        actionExecutor: (action) => this.#execute(action, real, defersActions),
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
  #discard(before: AnyMachineSnapshot, real: AnyActorScope): void {
    // HST2. The new actors were never started, but XState has registered their system ids. Only a stop frees those.
    const named = [...this.#created].filter((actor) => systemIdOf(actor) !== undefined);
    if (named.length > 0) {
      const children = Object.fromEntries(named.map((actor) => [actor.sessionId, actor]));
      const scope = { ...real, actionExecutor: runAtOnce, stopChild: () => {} };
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

  #execute(action: ExecutableActionObject, real: AnyActorScope, defersActions: boolean): void {
    if (this.#isHeld && action.type === STOP_CHILD) return this.#stopChild(action, real);
    const isUsers = action.exec !== undefined && !DEFERRED_ACTIONS.has(action.type);
    if (isUsers && !defersActions) this.#release(); // HST3
    this.#hold(() => real.actionExecutor(action));
  }

  /** Frees the child's system id at once, since the step may give it to a new child. XState defers the stop itself. */
  #stopChild(action: ExecutableActionObject, real: AnyActorScope): void {
    const child = action.params as AnyActorRef | undefined;
    if (child !== undefined && !this.#created.has(child)) this.#stopped.push(child);
    this.#ids.forget(child);
    runAtOnce(action);
    this.#hold(() => real.actionExecutor({ ...action, exec: undefined }));
  }
}

function runAtOnce({ exec, info, params }: ExecutableActionObject): void {
  exec?.(info, params);
}
