/**
 * Computes a machine's steps as an actor that never starts. So nothing is sent, no timer is set, and no invoked or spawned
 * actor runs.
 */
import {
  type AnyActor,
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  type ExecutableActionObject,
  fromTransition,
  type InspectionEvent,
} from "xstate";
import { sendsNoEvent } from "../../steps/crash-cause.js";
import { STOP_CHILD } from "../../guards/held-step.js";
import { surround } from "../../host.js";
import { initialSnapshotOf } from "../../guards/initial-context.js";
import { lendParent } from "../../guards/lent-parent.js";
import { LoopBounds } from "../../guards/loop-bounds.js";
import { type StepTime, type Surroundings, surrounded } from "./surroundings.js";

export interface ReplayedStep extends StepTime {
  readonly event: AnyEventObject;
}

/** Checks what the library's actions would send, without sending it. Each method throws what the action would. */
export interface MessageChecks {
  /** Returns false for an action that sends no message. */
  action(action: ExecutableActionObject): boolean;
  sent(to: string, event: AnyEventObject): void;
}

export interface RunOptions {
  readonly machine: AnyStateMachine;
  /** Null to begin with the machine's start. */
  readonly start: AnyMachineSnapshot | null;
  /** The `id` of the machine's actor, if it had one of its own. */
  readonly id: string | undefined;
  /** The parent of an inner machine, or else the one that is lent to an outermost machine, if any. */
  readonly parent: { readonly ref: AnyActorRef; readonly isLent: boolean } | null;
  readonly node: object;
  /** The stand-ins that have a `systemId`. Null stands for the machine's own actor. */
  readonly registered: ReadonlyMap<string, AnyActorRef | null>;
  readonly maxIterations: number;
  readonly runsActions: boolean;
  readonly checks: MessageChecks | undefined;
  readonly surroundings: Surroundings;
}

/** XState's own methods for its table of system ids, which it leaves out of its types. */
interface Registry {
  _set(systemId: string, actor: AnyActorRef): void;
  _unregister(actor: AnyActorRef): void;
}

export class ReplayRun {
  /** Null before the machine's start. */
  snapshot: AnyMachineSnapshot | null;
  /** The user's actions that the latest step has left out. */
  readonly skippedActions = new Set<string>();
  readonly #options: RunOptions;
  readonly #bounds: LoopBounds;
  readonly #scope: AnyActorScope;
  /** The actors that the steps have created. All others are stand-ins. */
  readonly #created = new WeakSet<object>();
  /** What the actions of the latest step have returned. */
  readonly #results: unknown[] = [];

  constructor(options: RunOptions) {
    this.snapshot = options.start;
    this.#options = options;
    this.#bounds = new LoopBounds({ maxIterations: options.maxIterations, maxChainedEvents: Infinity });
    const self = this.#newSelf();
    this.#scope = {
      self,
      id: self.id,
      sessionId: self.sessionId,
      system: self.system,
      actionExecutor: (action) => this.#execute(action),
      logger: ignore,
      defer: ignore,
      emit: ignore,
      stopChild: ignore,
    };
  }

  /** Takes a step in its recorded surroundings. @throws what crashes the machine */
  take(step: ReplayedStep): void {
    if (this.snapshot?.status === "done") return;
    this.skippedActions.clear();
    try {
      this.snapshot = surrounded(step, this.#options.surroundings, () => this.#compute(step.event));
      if (this.snapshot.status === "error") throw this.snapshot.error;
    } catch (thrown) {
      void Promise.allSettled(this.#results);
      throw thrown;
    }
  }

  /** Waits for the async actions of the latest step. @throws what crashes the machine */
  async settle(): Promise<void> {
    await Promise.all(this.#results.splice(0));
  }

  #compute(event: AnyEventObject): AnyMachineSnapshot {
    const { machine } = this.#options;
    const before = this.snapshot;
    const start = (): unknown => initialSnapshotOf(machine, this.#scope, event["input"]);
    if (before === null) return this.#bounds.step(machine, 1, start) as AnyMachineSnapshot;
    return this.#bounds.step(machine, 0, () => machine.transition(before, event, this.#scope));
  }

  #execute(action: ExecutableActionObject): void {
    const { checks, runsActions } = this.#options;
    if (sendsNoEvent(action.type, action.params)) failAsXState(action.params as { readonly event: AnyEventObject });
    if (action.type === STOP_CHILD) this.#freeSystemId(action);
    if (action.exec === undefined || action.type.startsWith("xstate.") || checks?.action(action) === true) return;
    if (runsActions) this.#results.push(action.exec(action.info, action.params));
    else this.skippedActions.add(action.type);
  }

  /** XState's own action would read the state of a stand-in. For an actor that has not started, it only frees ids. */
  #freeSystemId({ exec, info, params }: ExecutableActionObject): void {
    const child = params as AnyActorRef | undefined;
    if (child === undefined || this.#created.has(child)) exec?.(info, params);
    else (this.#scope.system as unknown as Registry)["_unregister"](child);
  }

  #newSelf(): AnyActor {
    const { machine, id, parent, node, registered, checks } = this.#options;
    const logic = fromTransition(() => null, null);
    const self: AnyActor = createActor(logic, {
      ...(id !== undefined && { id }),
      inspect: (event) => this.#observe(event),
    });
    const { system } = self;
    if (parent?.isLent === true) lendParent(system, machine, parent.ref);
    else Reflect.set(self, "_parent", parent?.ref);
    surround(system, { node, gate: { pass: (_, to, event) => checks?.sent(to, event) } });
    self.getSnapshot = (): unknown => this.snapshot;
    for (const [systemId, actor] of registered) (system as unknown as Registry)["_set"](systemId, actor ?? self);
    return self;
  }

  #observe(event: InspectionEvent): void {
    if (event.type === "@xstate.actor") this.#adopt(event.actorRef as AnyActor);
    const loop = this.#bounds.observe(event);
    if (loop !== null) throw loop;
  }

  /** A child never starts, but XState computes its first step, whose `assign` may change the context in place. */
  #adopt(actor: AnyActor): void {
    const logic = actor.logic as AnyActorLogic;
    const getInitialSnapshot: AnyActorLogic["getInitialSnapshot"] = (scope, input) =>
      initialSnapshotOf(logic, scope, input);
    actor.logic = Object.setPrototypeOf({ getInitialSnapshot }, logic) as AnyActorLogic;
    this.#created.add(actor);
  }
}

/** XState reads the type of an event when it sends it, after the step. @throws TypeError */
function failAsXState({ event }: { readonly event: AnyEventObject }): string {
  return event.type;
}

function ignore(): void {}
