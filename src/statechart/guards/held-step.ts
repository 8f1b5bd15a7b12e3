/**
 * Lets a node reject an event after XState has computed its step. `take` holds back the effects of XState's own actions,
 * and then releases or discards them.
 *
 * HLS1. Released effects run in the order in which XState would have run them.
 * HLS2. A discarded step has run no action, sent no event, and started or stopped no timer or child.
 * HLS3. A guard or an `assign` may read what an action has changed, so no action of the user's is held. The first one
 *       releases the step, which then cannot be rejected.
 */
import type { AnyActorRef, AnyActorScope, AnyMachineSnapshot, ExecutableActionObject, Snapshot } from "xstate";
import { EndlessLoopError } from "./loop-bounds.js";
import { systemIdOf, type SystemIds } from "./system-ids.js";
import { type MachineView, viewOf } from "../view.js";

/** Returns why the step from one view to the other is rejected, or null to accept it. */
export type StepCheck = (after: MachineView, before: MachineView) => Error | null;

/** Computes an actor's next snapshot, and has its effects through the scope. */
export type Step = (scope: AnyActorScope) => Snapshot<unknown>;

export const STOP = { type: "xstate.stop" };
export const STOP_CHILD = "xstate.stopChild";

/** XState's own actions whose effects the rest of the step cannot see. */
const HELD_ACTIONS: ReadonlySet<string> = new Set(
  ["raise", "cancel", "sendTo", "spawnChild", "emit", "log"].map((name) => `xstate.${name}`),
);

export class HeldStep {
  /** Why the step was discarded, if it was. */
  rejection: Error | null = null;
  readonly #check: StepCheck | null;
  readonly #ids: SystemIds;
  readonly #effects: (() => void)[] = [];
  readonly #created = new Set<AnyActorRef>();
  readonly #stopped: AnyActorRef[] = [];
  #isHeld = true;
  #endlessLoop: Error | null = null;

  constructor(check: StepCheck | null, ids: SystemIds) {
    this.#check = check;
    this.#ids = ids;
  }

  /** Returns the next snapshot, or `before` with a `rejection`: an endless loop, or what the check has returned. */
  take(before: AnyMachineSnapshot, real: AnyActorScope, step: Step): AnyMachineSnapshot {
    const after = this.#compute(before, real, step);
    if (this.#isHeld) this.rejection = this.#endlessLoop ?? this.#checked(after, before);
    if (this.rejection === null) this.#release();
    else this.#discard(before, real);
    return this.rejection === null ? after : before;
  }

  /** Call this when the step, or the first step of a child that it creates, proves endless. */
  noteEndlessLoop(loop: Error): void {
    this.#endlessLoop ??= loop;
  }

  /** Call this for each actor that is created during the step. */
  created(actor: AnyActorRef): void {
    this.#created.add(actor);
  }

  /** Calls `step` with a scope that holds its effects. */
  #compute(before: AnyMachineSnapshot, real: AnyActorScope, step: Step): AnyMachineSnapshot {
    try {
      return step({
        ...real,
        defer: (effect) => this.#hold(() => real.defer(effect)),
        actionExecutor: (action) => this.#execute(action, real),
      }) as AnyMachineSnapshot;
    } catch (thrown) {
      // `noteEndlessLoop` has been called, so the step is discarded.
      if (this.#isHeld && thrown instanceof EndlessLoopError) return before;
      this.#release(); // XState runs the actions that come before an error.
      throw thrown;
    }
  }

  #checked(after: AnyMachineSnapshot, before: AnyMachineSnapshot): Error | null {
    return this.#check === null || after === before ? null : this.#check(viewOf(after), viewOf(before));
  }

  /** Runs the held effects. Later effects of the step are not held. @throws what an action throws */
  #release(): void {
    this.#isHeld = false;
    for (const effect of this.#effects.splice(0)) effect(); // HLS1
  }

  /**
   * Undoes the changes of system ids (HLS2). XState has registered those of the new actors, and only a stop frees them, so
   * one is computed. The children that the step would have stopped get their ids back.
   */
  #discard(before: AnyMachineSnapshot, real: AnyActorScope): void {
    const named = [...this.#created].filter((actor) => systemIdOf(actor) !== undefined);
    if (named.length > 0) {
      const children = Object.fromEntries(named.map((actor) => [actor.sessionId, actor]));
      const scope = { ...real, actionExecutor: runAtOnce, stopChild: () => {} };
      before.machine.transition({ ...before, children }, STOP, scope);
    }
    this.#isHeld = false;
    for (const actor of this.#stopped) this.#ids.keep(actor);
  }

  #hold(effect: () => void): void {
    if (this.#isHeld) this.#effects.push(effect);
    else effect();
  }

  #execute(action: ExecutableActionObject, real: AnyActorScope): void {
    if (this.#isHeld && action.type === STOP_CHILD) return this.#stopChild(action, real);
    const isUsers = action.exec !== undefined && !HELD_ACTIONS.has(action.type);
    if (isUsers) this.#release(); // HLS3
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
