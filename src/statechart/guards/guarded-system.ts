/**
 * The XState _system_ of a `PlainActor`: its _root_ actor, which runs the user's machine, and all that this invokes or spawns.
 * Every step and action of these actors passes through here (guarded-logic.ts), and gets the rules that XState lacks.
 *
 * GSY1. No actor runs for ever (loop-bounds.ts). A step that never settles throws. An endless chain of events crashes the
 *       root actor, because its earlier events have taken effect. A cycle of promises yields (paced-ends.ts).
 * GSY2. An actor that fails leaves no child running.
 * GSY3. An async action that rejects crashes the root actor, and not the process.
 * GSY4. While the node stops, the error of an invocation is ignored, because the stop may have caused it. With
 *       `ignoresResults`, so is its result.
 * GSY5. The error of a listener or a subscriber is logged, and changes nothing else (guarded-listeners.ts).
 * GSY6. Each machine has its own copy of a literal `context`, and forgets its earliest finished children.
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
  type InspectionEvent,
  isMachineSnapshot,
} from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import { userCodeObserver } from "../../base/user-code-observer.js";
import { type AbortCode, type AbortedPromise, abortPromise } from "../abort.js";
import { ActorTimers } from "../actor-timers.js";
import { ChildContexts } from "./child-contexts.js";
import { withoutSurplus } from "./child-pruner.js";
import { ACTION_FAILED, type CrashCause } from "../steps/crash-cause.js";
import { CrashTrail } from "../steps/crash-trail.js";
import { guardListenersOf, type ListenerOwner, subscribeUnguarded } from "./guarded-listeners.js";
import { takeInspectionOf } from "./own-inspection.js";
import { type AnySnapshot, guardLogicOf, hasActions, type SystemOwner } from "./guarded-logic.js";
import { type Step, STOP, STOP_CHILD } from "./held-step.js";
import { surround } from "../host.js";
import { initialSnapshotOf } from "./initial-context.js";
import { lendParent } from "./lent-parent.js";
import { LoopBounds, type LoopLimits } from "./loop-bounds.js";
import { paceEndsOf } from "./paced-ends.js";
import { isPort } from "../port.js";
import type { ActionArguments, RootStep } from "../steps/root-step.js";
import { SystemIds } from "./system-ids.js";
import { OWNER } from "./system-owner.js";
import { guardRelayOf, rejectStandIn } from "./untyped-events.js";

export interface SystemOptions extends Partial<LoopLimits> {
  readonly machine: AnyStateMachine;
  readonly input: unknown;
  readonly systemId?: string | undefined;
  readonly clock: Clock;
  /** The node that ready-made actor logic uses. */
  readonly host: object;
  /** Where the root actor's `sendParent` goes. */
  readonly parent?: AnyActorRef | undefined;
  /** Whether the node is stopping or has ended. */
  readonly isHostEnding: () => boolean;
  /** Called for an error that crashes nothing: a listener's, or that of an async action after the actor has ended. */
  readonly onLateError: (error: unknown) => void;
  /** Called for each invoked promise that is stopped before it has ended. `id` is that of its invocation. */
  readonly onAborted?: (system: object, id: string, aborted: AbortedPromise) => void;
  /** Whether a crash's cause is to have all that a crash report needs. That costs a copy of each step's data. */
  readonly reportsCrashes?: boolean;
  readonly inspect: ((event: InspectionEvent) => void) | null;
}

/** The `PlainActor`, which keeps track of the root actor's steps. */
export interface SystemPort {
  /** The root actor's present step, or its last one. */
  readonly step: RootStep;
  beginStep(event: AnyEventObject): RootStep;
  causeNow(thrownBy: CrashCause["thrownBy"]): CrashCause;
  crash(thrown: unknown, cause: CrashCause): void;
}

export class GuardedSystem implements SystemOwner, ListenerOwner {
  readonly root: AnyActor;
  readonly timers: ActorTimers;
  /** Made on demand, as is the next one, because a replica may run tens of thousands of machines. */
  childContexts: ChildContexts | undefined;
  #ids: SystemIds | undefined;
  /** What the signal of an invoked promise says when it aborts. */
  abortCode: AbortCode = "STATE_EXITED";
  ignoresResults = false;
  readonly #options: SystemOptions;
  readonly #port: SystemPort;
  readonly #bounds: LoopBounds;
  readonly #trail: CrashTrail | null;

  constructor(options: SystemOptions, port: SystemPort) {
    this.#options = options;
    this.#port = port;
    this.#bounds = new LoopBounds(options);
    this.#trail = options.reportsCrashes === true ? new CrashTrail(options.clock) : null;
    this.timers = new ActorTimers(options.clock);
    this.root = createActor(options.machine, {
      input: options.input,
      ...(options.systemId !== undefined && { systemId: options.systemId }),
      clock: this.timers,
      inspect: this.#inspect.bind(this),
    });
  }

  needIds(): SystemIds {
    return (this.#ids ??= new SystemIds(this.root.system));
  }

  /** Stops the root actor for an error that XState has not seen. An inspector would otherwise show an orderly stop. */
  stopAsFailed(error: unknown): void {
    const actorRef = this.root;
    actorRef.stop();
    const snapshot = { ...(actorRef.getSnapshot() as object), status: "error", output: undefined, error } as const;
    const event = { type: ACTION_FAILED };
    this.#options.inspect?.({ type: "@xstate.snapshot", actorRef, snapshot, event, rootId: "" });
  }

  /** Call it before the root's actors are stopped. */
  withTrail(cause: CrashCause): CrashCause {
    return this.#trail?.complete(this.root, cause) ?? cause;
  }

  // Steps

  firstStep(logic: AnyActorLogic, input: unknown, scope: AnyActorScope): AnySnapshot {
    const run = (): AnySnapshot =>
      this.#bounds.step(logic, 1, () => initialSnapshotOf(logic, scope, input) as AnySnapshot); // GSY6
    if (this.#trail === null || !hasActions(logic)) return run();
    return this.#trail.follow(scope.self, null, { type: "xstate.init", input }, run);
  }

  step(logic: AnyActorLogic, before: AnySnapshot, event: AnyEventObject, scope: AnyActorScope): AnySnapshot {
    const after =
      this.#trail === null || !isMachineSnapshot(before)
        ? this.#takeStep(logic, before, event, scope)
        : this.#trail.follow(scope.self, before, event, () => this.#takeStep(logic, before, event, scope));
    return withoutSurplus(scope.self, event, before, after); // GSY6
  }

  #takeStep(logic: AnyActorLogic, before: AnySnapshot, event: AnyEventObject, scope: AnyActorScope): AnySnapshot {
    const run: Step = (within) => this.#runStep(logic, before, event, within);
    if (scope.self === this.root) return this.#port.beginStep(event).take(before as AnyMachineSnapshot, scope, run);
    const after = run(scope);
    return this.#isIgnoredEnd(after) ? before : after;
  }

  #runStep(logic: AnyActorLogic, before: AnySnapshot, event: AnyEventObject, scope: AnyActorScope): AnySnapshot {
    const actor = scope.self;
    const isStop = event.type === STOP.type;
    if (isStop && before.status === "active") this.#abortPromise(actor);
    if (!isStop) {
      const loop = this.#bounds.countEvent(actor);
      if (loop !== null) this.#port.crash(loop, this.#port.causeNow("other")); // GSY1
      if (this.#bounds.isHalted) return before;
    }
    try {
      // An invocation does this itself, because it must then clean up.
      if (logic.start === undefined || isMachineSnapshot(before)) rejectStandIn(event);
      return this.#bounds.step(logic, 0, () => logic.transition(before, event, scope) as AnySnapshot);
    } catch (thrown) {
      this.#bounds.rest(actor);
      throw thrown;
    }
  }

  #abortPromise(actor: AnyActorRef): void {
    const hasFailed = propertyOf(this.root.getSnapshot(), "status") === "error";
    const aborted = abortPromise(actor, hasFailed ? "ACTOR_MOVED" : this.abortCode);
    if (aborted !== undefined) this.#options.onAborted?.(actor.system, actor.id, aborted);
  }

  /** GSY4 */
  #isIgnoredEnd(snapshot: AnySnapshot): boolean {
    if (snapshot.status === "done") return this.ignoresResults && !isMachineSnapshot(snapshot);
    return snapshot.status === "error" && this.#options.isHostEnding();
  }

  // Actions

  guardAction(actor: AnyActorRef, action: ExecutableActionObject): ExecutableActionObject {
    if (action.type === STOP_CHILD) this.#ids?.forget(action.params as AnyActorRef | undefined);
    if (action.exec === undefined) return action;
    return { ...action, exec: (info, params) => this.#runAction(actor, action, info, params) };
  }

  #runAction(actor: AnyActorRef, action: ExecutableActionObject, ...args: ActionArguments): void {
    const trail = this.#trail;
    const result =
      trail === null
        ? this.#execute(actor, action, args)
        : trail.followAction(actor, action, () => this.#execute(actor, action, args));
    if (typeof propertyOf(result, "then") !== "function") return;
    const cause = { ...this.#port.causeNow(actor === this.root ? "action" : "other"), isLate: true };
    const completed = trail?.prepare(this.root, actor, cause, action.type);
    const work = Promise.resolve(result).catch((error: unknown) => this.#port.crash(error, completed?.() ?? cause)); // GSY3
    userCodeObserver.getStore()?.started(work);
  }

  #execute(actor: AnyActorRef, action: ExecutableActionObject, args: ActionArguments): unknown {
    return actor === this.root ? this.#port.step.runAction(action, args) : action.exec?.(...args);
  }

  listenerFailed(error: unknown): void {
    this.#options.onLateError(error);
  }

  // XState's inspection events, which are the only news of new actors and of microsteps

  #inspect(event: InspectionEvent): void {
    if (isPort(event.actorRef)) return;
    const { step } = this.#port;
    if (event.type === "@xstate.actor") this.#adopt(event.actorRef as AnyActor);
    if (event.type === "@xstate.microstep" && event.actorRef === this.root) step.noteMicrostep(event["_transitions"]);
    if (event.type === "@xstate.snapshot") this.#trail?.end(event.actorRef);
    const loop = this.#bounds.observe(event);
    if (loop === null) return this.#options.inspect?.(event);
    // Only a throw ends the loop (GSY1). XState catches it if it is in a new child, so a held step is told as well.
    step.held?.noteEndlessLoop(loop);
    throw loop;
  }

  /** XState announces each actor before its first step. The root comes first, while the constructor still runs. */
  #adopt(actor: AnyActor): void {
    if (OWNER in actor.system) this.#adoptChild(actor);
    else this.#adoptSystem(actor);
    guardLogicOf(actor, this.#options.clock);
    guardListenersOf(actor); // GSY5
  }

  #adoptSystem(root: AnyActor): void {
    const { system } = root;
    const { host, machine, parent } = this.#options;
    Reflect.set(system, OWNER, this);
    takeInspectionOf(root, this.#inspect.bind(this)); // GSY5
    guardRelayOf(system);
    surround(system, { node: host });
    if (parent !== undefined) lendParent(system, machine, parent);
    this.timers.noteEventsOf(system.scheduler);
  }

  #adoptChild(child: AnyActor): void {
    if (this.childContexts === undefined) {
      this.childContexts = new ChildContexts(child.system);
      // An end that has waited must still pass the former, because a caller may have come meanwhile.
      paceEndsOf(child.system, this.#options.clock); // GSY1
    }
    this.childContexts.add(child);
    this.#port.step.held?.created(child);
    if (hasActions(child.logic)) subscribeUnguarded(child, { error: () => stopChildren(child) });
  }
}

/** GSY2 */
export function stopChildren(actor: AnyActor): void {
  const { children = {} } = actor.getSnapshot() as Partial<AnyMachineSnapshot>;
  for (const child of Object.values<AnyActorRef | undefined>(children)) {
    // `stop()` is only for root actors.
    if (child !== undefined && propertyOf(child.getSnapshot(), "status") === "active") child.send(STOP);
  }
}
