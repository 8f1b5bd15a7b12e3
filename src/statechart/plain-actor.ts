/**
 * Runs a user's machine as an ordinary XState actor whose state is not stored. Create a `PlainActor`, then call `start`.
 *
 * PLA1. Every machine in the actor's system, invoked and spawned ones included, has a bound on its microsteps.
 * PLA2. All delays run on the given clock, and none outlives the actor.
 * PLA3. An actor that fails leaves no child running. XState itself does not stop them.
 * PLA4. An async action that rejects is an unhandled error of the root actor, not of the process.
 */
import {
  type AnyActor,
  type AnyActorRef,
  type AnyActorScope,
  type AnyEventObject,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  createActor,
  type InspectionEvent,
  type Observer as InspectionObserver,
} from "xstate";
import { propertyOf, textOf } from "../mishaps.js";
import type { Clock, Timer } from "../time/clock.js";
import { isMachine } from "./describe.js";
import { bindHost } from "./host.js";
import type { MachineView } from "./view.js";

export interface PlainActorOptions {
  readonly machine: AnyStateMachine;
  readonly input: unknown;
  readonly clock: Clock;
  /** The bound for machines that do not set `options.maxIterations` themselves. */
  readonly maxIterations: number;
  /** The node that ready-made actor logic uses. */
  readonly host: object;
  readonly inspect: InspectionObserver<InspectionEvent> | ((event: InspectionEvent) => void) | null;
  /** Called after each event that the root actor has processed, and when it ends. */
  readonly onStep: (step: PlainStep) => void;
  /** Called for a rejected async action after the actor has ended. */
  readonly onLateError: (error: unknown) => void;
}

export interface PlainStep {
  readonly event: AnyEventObject;
  /** Its context is the machine's own object, which may hold anything. */
  readonly view: MachineView;
  /** False if the machine ignored the event, or only ran actions. */
  readonly isChange: boolean;
  /** What was thrown, if the status is `error`. */
  readonly thrown?: unknown;
}

/** A delayed event that has not been delivered yet. */
export interface PendingTimer {
  /** The event's type. For an `after` it is the `event` of the transition in the machine's chart. */
  readonly event: string;
  /** Milliseconds since 1970, by the node's clock. */
  readonly dueAtMs: number;
}

interface TimerEntry extends PendingTimer {
  readonly timer: Timer;
}

/** What the guarded copy of a machine reports to. */
interface Observer {
  processing(actor: AnyActorRef, event: AnyEventObject): void;
  rejected(error: unknown): void;
}

const STOP = { type: "xstate.stop" };

const observers = new WeakMap<object, Observer>();
const copies = new WeakMap<AnyStateMachine, Map<number, AnyStateMachine>>();

export class PlainActor {
  readonly #options: PlainActorOptions;
  readonly #actor: AnyActor;
  readonly #timers = new Set<TimerEntry>();
  /** The event that the root actor processes, or processed last. */
  #event: AnyEventObject = { type: "xstate.init" };
  /** The type of the event that XState is scheduling: its clock is given only a callback. */
  #scheduling = "";
  #reported: AnyMachineSnapshot | null = null;
  #isOver = false;

  constructor(options: PlainActorOptions) {
    this.#options = options;
    this.#actor = createActor(options.machine, {
      input: options.input,
      clock: {
        setTimeout: (callback: () => void, delayMs: number) => this.#setTimer(callback, delayMs),
        clearTimeout: (entry: TimerEntry) => this.#clearTimer(entry),
      },
      inspect: (event) => this.#inspect(event),
    });
  }

  /** The pending timers of the actor and its descendants, earliest first. */
  get timers(): PendingTimer[] {
    const timers = Array.from(this.#timers, ({ event, dueAtMs }) => ({ event, dueAtMs }));
    return timers.toSorted((one, other) => one.dueAtMs - other.dueAtMs);
  }

  start(): void {
    this.#actor.subscribe({
      next: () => this.#report(),
      complete: () => this.#report(),
      error: (error) => this.#crash(error),
    });
    this.#actor.start();
  }

  /** Processes the event before it returns, unless it is called from one of the machine's own actions. */
  send(event: AnyEventObject): void {
    if (!this.#isOver) this.#actor.send(event);
  }

  stop(): void {
    if (!this.#isOver) this.#actor.stop();
  }

  #report(): void {
    const snapshot = this.#actor.getSnapshot() as AnyMachineSnapshot;
    if (this.#isOver) return;
    const isChange = snapshot !== this.#reported;
    this.#reported = snapshot;
    if (snapshot.status !== "active") this.#end();
    this.#options.onStep({ event: this.#event, view: viewOf(snapshot), isChange });
  }

  #crash(thrown: unknown): void {
    if (this.#isOver) return this.#options.onLateError(thrown);
    const snapshot = this.#actor.getSnapshot() as AnyMachineSnapshot;
    const view = { ...viewOf(snapshot), status: "error", error: textOf(thrown) } as const;
    const event = this.#event;
    this.#end();
    if (snapshot.status === "active") this.#actor.stop();
    this.#options.onStep({ event, view, isChange: true, thrown });
  }

  #end(): void {
    this.#isOver = true;
    for (const entry of this.#timers) this.#clearTimer(entry); // PLA2
  }

  #inspect(event: InspectionEvent): void {
    if (event.type === "@xstate.actor") this.#adopt(event.actorRef as AnyActor);
    const { inspect } = this.#options;
    if (typeof inspect === "function") inspect(event);
    else inspect?.next?.(event);
  }

  /** XState announces each actor before it computes the actor's first snapshot. */
  #adopt(actor: AnyActor): void {
    if (!observers.has(actor.system)) this.#adoptSystem(actor);
    if (!isMachine(actor.logic)) return;
    actor.logic = guardedCopy(actor.logic, this.#options.maxIterations); // PLA1
    actor.subscribe({ error: () => stopChildren(actor) }); // PLA3
  }

  #adoptSystem(root: AnyActor): void {
    const { system } = root;
    const schedule = system.scheduler.schedule.bind(system.scheduler);
    bindHost(system, this.#options.host);
    observers.set(system, {
      processing: (actor, event) => {
        if (actor === root) this.#event = event;
      },
      rejected: (error) => this.#crash(error),
    });
    system.scheduler.schedule = (source, target, event, delayMs, id) => {
      this.#scheduling = event.type;
      schedule(source, target, event, delayMs, id);
    };
  }

  #setTimer(callback: () => void, givenMs: number): TimerEntry {
    const { clock } = this.#options;
    const delayMs = givenMs > 0 ? Math.min(Math.ceil(givenMs), Number.MAX_SAFE_INTEGER / 2) : 0;
    const timer = clock.setTimeout(() => {
      this.#timers.delete(entry);
      callback();
    }, delayMs);
    const entry = { event: this.#scheduling, dueAtMs: Math.floor(clock.wallNow() + delayMs), timer };
    this.#timers.add(entry);
    if (this.#isOver) this.#clearTimer(entry);
    return entry;
  }

  #clearTimer(entry: TimerEntry): void {
    if (this.#timers.delete(entry)) this.#options.clock.clearTimeout(entry.timer);
  }
}

function viewOf({ value, context, status, tags, output }: AnyMachineSnapshot): MachineView {
  return { value, context, status, tags: [...tags].toSorted(), ...(status === "done" && { output }) };
}

function stopChildren(actor: AnyActor): void {
  const { children } = actor.getSnapshot() as AnyMachineSnapshot;
  for (const child of Object.values<AnyActorRef | undefined>(children)) {
    // `stop()` is only for root actors.
    if (child !== undefined && propertyOf(child.getSnapshot(), "status") === "active") child.send(STOP);
  }
}

/** The user's machine stays as it is. Nodes that run the same machine share the copy. */
function guardedCopy(machine: AnyStateMachine, maxIterations: number): AnyStateMachine {
  const byBound = copies.get(machine) ?? new Map<number, AnyStateMachine>();
  const copy = byBound.get(maxIterations) ?? guard(machine.provide({}), maxIterations);
  copies.set(machine, byBound.set(maxIterations, copy));
  return copy;
}

function guard(copy: AnyStateMachine, bound: number): AnyStateMachine {
  const transition = copy.transition.bind(copy);
  const getInitialSnapshot = copy.getInitialSnapshot.bind(copy);
  copy.options = { ...copy.options, maxIterations: copy.config.options?.maxIterations ?? bound };
  copy.getInitialSnapshot = (scope, input) => getInitialSnapshot(catchingRejections(scope), input);
  copy.transition = (snapshot, event: AnyEventObject, scope) => {
    observers.get(scope.system)?.processing(scope.self, event);
    return transition(snapshot, event, catchingRejections(scope));
  };
  return copy;
}

function catchingRejections(scope: AnyActorScope): AnyActorScope {
  const rejected = (error: unknown): void => observers.get(scope.system)?.rejected(error); // PLA4
  const actionExecutor: AnyActorScope["actionExecutor"] = (action) => {
    const run: ((...args: Parameters<NonNullable<typeof action.exec>>) => unknown) | undefined = action.exec;
    if (run === undefined) return scope.actionExecutor(action);
    scope.actionExecutor({
      ...action,
      exec: (info, params) => {
        const result = run(info, params);
        if (typeof propertyOf(result, "then") === "function") Promise.resolve(result).catch(rejected);
      },
    });
  };
  return { ...scope, actionExecutor };
}
