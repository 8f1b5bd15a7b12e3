/**
 * A machine and its children, stepped for storage. Each step returns the new snapshot as bytes, and the effects that are
 * to follow its commit. The tree holds no real timer or invocation, so it can be dropped at any time.
 *
 * XS1. A step runs no action, invocation or listener of the user's.
 * XS2. Restoring a snapshot takes no transition.
 * XS3. A step ends, or fails, within `maxMicrosteps`.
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
  type InspectionEvent,
  type Snapshot,
  type StateValue,
  type Subscription,
} from "xstate";
import { textOf } from "../mishaps.js";
import { type Effect, type Member, members, type Tree, updateEvent, wrapLogic } from "./durable-logic.js";
import { Outline } from "./durable-outline.js";
import { findMember, isAttached, isRunning, optionsOf, type Pending, statusOf } from "./durable-persist.js";
import { restoreTimers, reviveMarkers } from "./durable-restore.js";
import { TimerTable } from "./durable-timers.js";
import { activeNodes } from "./fit.js";
import { bindHost } from "./host.js";
import type { InvocationReport } from "./invocation.js";
import { type ActorPath, type DecodedSnapshot, type StoredReference } from "./snapshot-codec.js";
import { StepFailure } from "./step-failure.js";

export interface DurableOptions {
  readonly machine: AnyStateMachine;
  /** Names the durable actor. It is the same for each of its activations. */
  readonly name: string;
  /** The id of the top machine. */
  readonly id: string;
  readonly maxMicrosteps: number;
  readonly node?: object | undefined;
  /** Receives an event that the user's code sent to one of the tree's actors outside a step. */
  send(path: ActorPath, event: AnyEventObject): void;
}

export type StepInput =
  | { readonly type: "event"; readonly event: AnyEventObject; readonly path?: ActorPath }
  | { readonly type: "timer"; readonly serial: number; readonly isDiscarded?: boolean }
  | { readonly type: "report"; readonly serial: number; readonly report: InvocationReport };

export interface StepResult extends Pending {
  readonly bytes: Uint8Array;
  readonly value: StateValue;
  /** The live context. */
  readonly context: unknown;
  /** The paths of the active states, each after its parent. */
  readonly states: readonly string[];
  readonly tags: ReadonlySet<string>;
  readonly isDone: boolean;
  readonly effects: readonly Effect[];
  /** What the step's `messageAction`s returned. */
  readonly messages: readonly unknown[];
}

const NONE: readonly never[] = [];

/** After a method has thrown a `StepFailure`, drop the object and restore the last snapshot. */
export class DurableActor implements Tree {
  readonly name: string;
  readonly #options: DurableOptions;
  readonly #timers = new TimerTable(() => this.nextSerial());
  /** The children that may be running. */
  #children: Set<Member> | undefined;
  #root: Member | undefined;
  #inspection: Subscription | undefined;
  #mode: "idle" | "stepping" | "restoring" = "idle";
  #serial = 1;
  #microsteps = 0;
  #failure: StepFailure | undefined;
  #effects: Effect[] | undefined;
  #messages: unknown[] | undefined;
  /** That of the last saved snapshot. */
  #outline: Outline | undefined;

  constructor(options: DurableOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** Takes the initial step. @throws StepFailure */
  create(input: unknown, nowMs: number): StepResult {
    this.#run("stepping", nowMs, () => this.#createRoot({ input }).start());
    return this.save();
  }

  /** Continues from a snapshot that fits the machine, and takes it over. Returns the starts of its invocations. */
  restore({ root, serial, isMarked }: DecodedSnapshot): readonly Effect[] {
    this.#serial = serial;
    this.#run("restoring", 0, () => {
      const ref = this.#createRoot({ snapshot: root as unknown as Snapshot<unknown> });
      if (isMarked) reviveMarkers(this.#root as Member, root);
      restoreTimers(this.#root as Member, root, this.#timers);
      ref.start();
    });
    return this.#takeEffects();
  }

  /** @throws StepFailure */
  step(input: StepInput, nowMs: number): StepResult {
    this.#run("stepping", nowMs, () => {
      if (input.type === "event") this.#deliver(findMember(this.#root, input.path ?? []), input.event);
      else if (input.type === "report") this.#report(input.serial, input.report);
      else {
        const timer = this.#timers.take(input.serial);
        if (timer !== undefined && input.isDiscarded !== true) this.#deliver(members.get(timer.target), timer.event);
      }
    });
    return this.save();
  }

  /** Encodes the present state. @throws StepFailure */
  save(): StepResult {
    try {
      return this.#save(this.#root as Member);
    } catch (thrown) {
      throw toFailure(thrown);
    }
  }

  admits(member: Member, event: AnyEventObject): boolean {
    if (this.#mode === "idle" && !event.type.startsWith("xstate.")) this.#options.send(member.path, event);
    if (this.#mode !== "stepping" || this.#failure !== undefined) return false; // XS2
    if (member.type === "reducer") this.#countMicrostep();
    return true;
  }

  /** XState copies each event for its inspectors, which costs a third of a simple step. So it is inspected only here. */
  inspecting<Result>(work: () => Result): Result {
    if (this.#inspection !== undefined) return work();
    this.#inspection = (this.#root as Member).ref.system.inspect(this.#inspect);
    try {
      return work();
    } finally {
      this.#inspection.unsubscribe();
      this.#inspection = undefined;
    }
  }

  effect(effect: Effect): void {
    (this.#effects ??= []).push(effect); // XS1
  }

  message(message: unknown): void {
    (this.#messages ??= []).push(message);
  }

  nextSerial(): number {
    return this.#serial++;
  }

  fail(thrown: unknown): void {
    this.#failure ??= toFailure(thrown);
  }

  #run(mode: "stepping" | "restoring", nowMs: number, work: () => unknown): void {
    this.#mode = mode;
    this.#microsteps = 0;
    this.#timers.nowMs = nowMs;
    try {
      work();
    } catch (thrown) {
      this.fail(thrown);
    }
    this.#mode = "idle";
    if (this.#failure !== undefined) throw this.#failure;
  }

  #createRoot(from: { readonly input: unknown } | { readonly snapshot: Snapshot<unknown> }): AnyActorRef {
    const { machine, id } = this.#options;
    const { logic } = wrapLogic(machine);
    // The root is adopted through its logic: an inspector that is given to `createActor` can never be removed.
    const first = <Result>(scope: AnyActorScope, work: () => Result): Result => {
      this.#adopt(scope.self as AnyActor, machine);
      return this.inspecting(work);
    };
    const adopting: Partial<AnyActorLogic> = {
      getInitialSnapshot: (scope, input) => first<unknown>(scope, () => logic.getInitialSnapshot(scope, input)),
      restoreSnapshot: (stored, scope) => first<unknown>(scope, () => logic.restoreSnapshot?.(stored, scope)),
    };
    const ref = createActor(Object.assign(Object.create(logic) as AnyActorLogic, adopting), { ...from, id });
    ref.subscribe({ error: (thrown) => this.fail(thrown) });
    return ref;
  }

  readonly #inspect = (event: InspectionEvent): void => {
    if (event.type === "@xstate.microstep") this.#countMicrostep();
    else if (event.type === "@xstate.actor")
      this.#adopt(event.actorRef as AnyActor, (event.actorRef as AnyActor).logic);
  };

  #countMicrostep(): void {
    const { maxMicrosteps } = this.#options;
    if (++this.#microsteps <= maxMicrosteps) return;
    const reason = `the step took more than ${maxMicrosteps} transitions; look for a cycle of always transitions or events`;
    this.#failure ??= new StepFailure("endlessLoop", reason);
    throw this.#failure; // XS3
  }

  /** XState announces each actor before it computes the actor's first snapshot. */
  #adopt(ref: AnyActor, inner: AnyActorLogic): void {
    const parentRef = optionsOf(ref).parent;
    const parent = parentRef && members.get(parentRef);
    // XState's default id comes from a counter of the process, and would repeat after a restart.
    if (ref.id === ref.sessionId && this.#mode === "stepping" && parent !== undefined)
      ref.id = `spawn:${this.nextSerial()}`;
    const { type, logic } = wrapLogic(inner);
    const path = parent === undefined ? [] : [...parent.path, ref.id];
    const member = {
      tree: this,
      ref,
      parent,
      path,
      logic: inner,
      type,
      serial: 0,
      isStopped: false,
      scope: undefined,
    };
    members.set(ref, member);
    ref.logic = logic;
    const send = ref.send.bind(ref);
    ref.send = (event: AnyEventObject) => (this.#mode === "idle" ? this.#options.send(path, event) : send(event));
    if (parent !== undefined) return void (this.#children ??= new Set()).add(member);
    this.#root = member;
    ref.system.scheduler = this.#timers;
    if (this.#options.node !== undefined) bindHost(ref.system, this.#options.node);
  }

  #deliver(member: Member | undefined, event: AnyEventObject): void {
    if (isRunning(member)) member?.ref.send(event);
  }

  #report(serial: number, report: InvocationReport): void {
    const member = [...(this.#children ?? NONE)].find((each) => each.serial === serial);
    if (report.type === "event") this.#deliver(member?.parent, report.event);
    else this.#deliver(member, updateEvent(report.snapshot));
  }

  #save(root: Member): StepResult {
    const snapshot = root.ref.getSnapshot() as AnyMachineSnapshot;
    const { value, context, tags, status } = snapshot;
    const isSame =
      (this.#children?.size ?? 0) === 0 &&
      this.#outline?.describes(snapshot, this.#timers.timers, this.#serial) === true;
    const outline = isSame ? (this.#outline as Outline) : this.#newOutline(root);
    this.#outline = outline;
    return {
      bytes: outline.encode(context, this.#locate),
      value,
      context,
      states: outline.states,
      tags,
      isDone: status !== "active",
      timers: outline.timers,
      invocations: outline.invocations,
      effects: this.#takeEffects(),
      messages: this.#takeMessages(),
    };
  }

  #newOutline(root: Member): Outline {
    this.#timers.timers = this.#timers.timers.filter(
      ({ source, target }) => isRunning(members.get(source)) && (source === target || this.#canReceive(target)),
    );
    const outline = new Outline(root, this.#timers.timers, this.#serial);
    this.#forgetEndedChildren();
    return outline;
  }

  #takeEffects(): readonly Effect[] {
    const effects = this.#effects ?? NONE;
    this.#effects = undefined;
    return effects;
  }

  #takeMessages(): readonly unknown[] {
    const messages = this.#messages ?? NONE;
    this.#messages = undefined;
    return messages;
  }

  #canReceive(target: AnyActorRef): boolean {
    const member = members.get(target);
    if (member?.tree.name === this.name) return isRunning(member);
    throw new StepFailure("notStorable", `a delayed event is addressed to ${target.id}, which is outside this actor`);
  }

  #forgetEndedChildren(): void {
    for (const member of this.#children ?? NONE) {
      if (isRunning(member)) continue;
      this.#children?.delete(member);
      if (!member.isStopped && statusOf(member.ref) === "active" && isRunning(member.parent) && !isInvoked(member)) {
        throw new StepFailure("notStorable", `two running children have the id ${member.ref.id}; stop the first one`);
      }
    }
  }

  readonly #locate = (value: object): StoredReference | undefined => {
    const member = members.get(value);
    if (member?.tree.name !== this.name) return undefined;
    return { path: member.path, isStopped: member.isStopped || !isAttached(member) };
  };
}

/** A history target can make XState enter a state that it has not left. The new invocation then replaces the old one. */
function isInvoked({ parent, ref }: Member): boolean {
  const { root } = (parent as Member).logic as AnyStateMachine;
  const { value } = (parent as Member).ref.getSnapshot() as AnyMachineSnapshot;
  return activeNodes(root, value).some(({ invoke }) => invoke.some(({ id }) => id === ref.id));
}

export function toFailure(thrown: unknown): StepFailure {
  return thrown instanceof StepFailure ? thrown : new StepFailure("threw", textOf(thrown), thrown);
}
