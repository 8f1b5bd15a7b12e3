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
import type { OutgoingTask } from "../../actors/kind/enqueue-action.js";
import type { OutgoingMessage } from "../../actors/kind/messenger.js";
import { checkEvent, checkId } from "../../actors/shard/checks.js";
import { messageOfAction } from "../../actors/statechart/durable-logic.js";
import { atStepTime } from "../../base/user-context.js";
import type { CrashReport } from "../../tree/crash/crash-report.js";
import { sendsNoEvent } from "../../tree/statechart/crash-cause.js";
import { surround } from "../../tree/statechart/host.js";
import { initialSnapshotOf } from "../../tree/statechart/initial-context.js";
import { lendParent, NO_PARENT } from "../../tree/statechart/lent-parent.js";
import { LoopBounds } from "../../tree/statechart/loop-bounds.js";
import { portOf } from "../../tree/statechart/port.js";

export interface ReplayedStep {
  readonly atMs: number;
  readonly eventMs?: number | undefined;
  readonly event: AnyEventObject;
}

export class ReplayRun {
  /** Null before the machine's start. */
  snapshot: AnyMachineSnapshot | null;
  /** The user's actions that the latest step has left out. */
  readonly skippedActions = new Set<string>();
  readonly #machine: AnyStateMachine;
  readonly #runsActions: boolean;
  /** No action crashes a durable actor, and only a durable actor can use `enqueueTask`. */
  readonly #canEnqueue: boolean;
  readonly #bounds: LoopBounds;
  readonly #scope: AnyActorScope;
  /** What the actions of the latest step have returned. */
  readonly #results: unknown[] = [];

  constructor(machine: AnyStateMachine, report: CrashReport, start: AnyMachineSnapshot | null, runsActions: boolean) {
    this.snapshot = start;
    this.#machine = machine;
    this.#runsActions = runsActions;
    this.#canEnqueue = report.runsAs === "actor" && report.thrownBy !== "action";
    this.#bounds = new LoopBounds({ maxIterations: report.maxIterations, maxChainedEvents: Infinity });
    const self = this.#newSelf(report);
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

  /** Takes a step at its recorded date, and waits for its async actions. @throws what crashes the machine */
  async take({ atMs, eventMs, event }: ReplayedStep): Promise<void> {
    if (this.snapshot?.status === "done") return;
    this.skippedActions.clear();
    try {
      this.snapshot = atDate(atMs, () => atStepTime(atMs, () => this.#compute(event), eventMs));
      if (this.snapshot.status === "error") throw this.snapshot.error;
    } catch (thrown) {
      void Promise.allSettled(this.#results);
      throw thrown;
    }
    await Promise.all(this.#results.splice(0));
  }

  #compute(event: AnyEventObject): AnyMachineSnapshot {
    const machine = this.#machine;
    const before = this.snapshot;
    const start = (): unknown => initialSnapshotOf(machine, this.#scope, event["input"]);
    if (before === null) return this.#bounds.step(machine, 1, start) as AnyMachineSnapshot;
    return this.#bounds.step(machine, 0, () => machine.transition(before, event, this.#scope));
  }

  /** `sendToActor` and `enqueueTask` only compute and check their message, so they need no permission. */
  #execute(action: ExecutableActionObject): void {
    if (sendsNoEvent(action.type, action.params)) failAsXState(action.params as { readonly event: AnyEventObject });
    if (action.exec === undefined || action.type.startsWith("xstate.")) return;
    const message = messageOfAction(action) as OutgoingMessage | OutgoingTask | null | undefined;
    if (message && "prepare" in message) return this.#checkTask(message, action);
    if (message) checkMessage(message);
    if (message !== undefined) return;
    if (this.#runsActions) this.#results.push(action.exec(action.info, action.params));
    else this.skippedActions.add(action.type);
  }

  /** Outside a durable actor, the action does nothing but throw. */
  #checkTask(task: OutgoingTask, { exec, info, params }: ExecutableActionObject): void {
    if (this.#canEnqueue) task.prepare();
    else exec?.(info, params);
  }

  #newSelf({ runsAs, children }: CrashReport): AnyActor {
    const logic = fromTransition(() => null, null);
    const self: AnyActor = createActor(logic, { inspect: (event) => this.#observe(event) });
    const { system } = self;
    if (runsAs !== "root") lendParent(system, this.#machine, runsAs === "actor" ? NO_PARENT : portOf("parent", ignore));
    surround(system, { node: {}, gate: { pass: (_, to, event) => checkMessage({ ...addressOf(to), event }) } });
    self.getSnapshot = (): unknown => this.snapshot;
    const getNew = system.get.bind(system);
    system.get = (systemId): AnyActorRef | undefined => {
      const [id = ""] = children.find((names) => names[1] === systemId) ?? [];
      return (getNew(systemId) ?? this.snapshot?.children[id]) as AnyActorRef | undefined;
    };
    return self;
  }

  #observe(event: InspectionEvent): void {
    if (event.type === "@xstate.actor") giveOwnContext(event.actorRef as AnyActor);
    const loop = this.#bounds.observe(event);
    if (loop !== null) throw loop;
  }
}

/** A child never starts, but XState computes its first step, whose `assign` may change the context in place. */
function giveOwnContext(actor: AnyActor): void {
  const logic = actor.logic as AnyActorLogic;
  const getInitialSnapshot: AnyActorLogic["getInitialSnapshot"] = (scope, input) =>
    initialSnapshotOf(logic, scope, input);
  actor.logic = Object.setPrototypeOf({ getInitialSnapshot }, logic) as AnyActorLogic;
}

function checkMessage({ kind, id, event }: Pick<OutgoingMessage, "kind" | "id" | "event">): void {
  checkId(id);
  checkEvent(kind, id, event);
}

/** XState reads the type of an event when it sends it, after the step. @throws TypeError */
function failAsXState({ event }: { readonly event: AnyEventObject }): string {
  return event.type;
}

function addressOf(to: string): { readonly kind: string; readonly id: string } {
  const slash = to.indexOf("/");
  return { kind: to.slice(0, slash), id: to.slice(slash + 1) };
}

/** Runs a synchronous function while `Date` stands at that time. */
function atDate<Result>(atMs: number, run: () => Result): Result {
  const real = Date;
  globalThis.Date = new Proxy(real, {
    get: (_, name): unknown => (name === "now" ? () => atMs : Reflect.get(real, name)),
    apply: () => new real(atMs).toString(),
    construct: (_, args, subclass) => Reflect.construct(real, args.length === 0 ? [atMs] : args, subclass) as object,
  });
  try {
    return run();
  } finally {
    globalThis.Date = real;
  }
}

function ignore(): void {}
