/**
 * Records the steps of the _inner machines_ of a `PlainActor`: those that it has invoked or spawned, at any depth.
 * It listens to the actor's system from `follow` until `close`, so an actor without a recorder pays nothing.
 *
 * INR1. It keeps a bounded number of machines, and of steps of each. Ended machines make room for new ones.
 * INR2. It keeps an event's data and a context only with `keepsPayloads`, and those of old steps within one budget.
 * INR3. It changes nothing in the actors. A machine of a rejected step never starts, and so is not recorded.
 */
import type {
  AnyActor,
  AnyActorRef,
  AnyEventObject,
  AnyStateMachine,
  InspectionEvent,
  StateValue,
  Subscription,
} from "xstate";
import { propertyOf, shortened, textOf } from "../../base/mishaps.js";
import type { Clock } from "../../base/time/clock.js";
import { sendableText } from "../../tree/protocol/fields.js";
import { isReservedType } from "../../tree/protocol/machine-events.js";
import { isMachine } from "../describe.js";
import { hasEffect } from "../has-effect.js";
import { type Mail, Mailboxes } from "../mailboxes.js";
import { PayloadBudget } from "../payload-budget.js";
import type { PlainActor } from "../plain-actor.js";
import { recordedType, type StepRecord } from "./step-record.js";
import type { PartialSnapshot } from "../view.js";

export const INNER_MACHINES_MAX = 100;
export const INNER_STEPS_MAX = 100;
const SHOWN_ID_LENGTH_MAX = 100;

interface InnerRecorderOptions {
  readonly clock: Clock;
  readonly keepsPayloads: boolean;
  /** The number of the outermost machine's latest step. */
  readonly countSteps: () => number;
}

export interface InnerStep {
  readonly record: StepRecord;
  /** The machine's own objects. Null if they are not kept, or no longer. */
  payloads: { readonly event: AnyEventObject; readonly context: unknown } | null;
}

/** One actor, from its start or from the start of the recording. */
export interface InnerRun {
  readonly id: string;
  readonly run: number;
  readonly machine: AnyStateMachine;
  /** Oldest first. Empty during the machine's start. */
  readonly steps: InnerStep[];
  /** By the monotonic clock. */
  endedAtMs: number | null;
  /** Whether a reader has got its latest step. */
  isRead: boolean;
}

/** A run that has not ended. */
interface Running {
  readonly run: InnerRun;
  readonly failures: Subscription;
  snapshot: object | null;
  /** Null until the first microstep of the current event. */
  isHandled: boolean | null;
}

/** Counts in the whole process, so that a later recording repeats no number. */
let runCount = 0;

export class InnerRecorder {
  /** Oldest first. */
  readonly runs = new Set<InnerRun>();
  /** How many machines were not recorded, or were forgotten before their last step was read (INR1). */
  omitted = 0;
  readonly #options: InnerRecorderOptions;
  readonly #running = new Map<object, Running>();
  readonly #mailboxes = new Mailboxes();
  /** The `id` of each recorded actor. Its last event arrives after its end. */
  readonly #ids = new WeakMap<object, string>();
  /** The inner machines that have caused the outermost machine's latest steps, by step number. */
  readonly #sources = new Map<number, string>();
  readonly #budget = new PayloadBudget<InnerStep>(forgetPayloads);
  #root: AnyActorRef | null = null;
  #inspection: Subscription | null = null;

  constructor(options: InnerRecorderOptions) {
    this.#options = options;
  }

  /** Call this before the actor's start to record its first children from their own start, or between two steps. */
  follow({ root }: PlainActor, { hasStarted }: { readonly hasStarted: boolean }): void {
    this.#inspection?.unsubscribe();
    this.#root = root;
    this.#ids.set(root, "");
    this.#inspection = root.system.inspect((event) => this.#observe(event));
    if (hasStarted) this.#addDescendants(root);
  }

  close(): void {
    this.#inspection?.unsubscribe();
    for (const { failures } of this.#running.values()) failures.unsubscribe();
  }

  /** The field `innerSource` for this step of the outermost machine. */
  sourceOf(stepNumber: number): Pick<StepRecord, "innerSource"> {
    const innerSource = this.#sources.get(stepNumber);
    return innerSource === undefined ? {} : { innerSource };
  }

  forget(run: InnerRun): void {
    this.runs.delete(run);
    for (const step of run.steps) this.#budget.delete(step);
    if (!run.isRead) this.omitted++;
  }

  #addDescendants(parent: AnyActorRef): void {
    const { children = {} } = parent.getSnapshot() as PartialSnapshot;
    for (const child of Object.values<AnyActorRef | undefined>(children)) {
      if (child === undefined || propertyOf(child.getSnapshot(), "status") !== "active") continue;
      const running = this.#add(child);
      if (running === null) continue;
      this.#addStep(child, running, { event: { type: "" }, source: undefined });
      this.#addDescendants(child);
    }
  }

  /** Returns null for an actor that is no machine, or for which there is no room. */
  #add(actor: AnyActorRef): Running | null {
    const machine = propertyOf(propertyOf((actor as AnyActor).logic, "root"), "machine");
    if (!isMachine(machine) || this.#ids.has(actor)) return null;
    if (!this.#makeRoom()) {
      this.omitted++;
      return null;
    }
    const run: InnerRun = { id: idOf(actor), run: ++runCount, machine, steps: [], endedAtMs: null, isRead: false };
    const failures = actor.subscribe({ error: () => this.#failed(actor) });
    const running = { run, failures, snapshot: null, isHandled: null };
    this.runs.add(run);
    this.#ids.set(actor, run.id);
    this.#running.set(actor, running);
    return running;
  }

  /** INR1 */
  #makeRoom(): boolean {
    if (this.runs.size < INNER_MACHINES_MAX) return true;
    const ended = [...this.runs].filter(({ endedAtMs }) => endedAtMs !== null);
    const leaving = ended.find(({ isRead }) => isRead) ?? ended[0];
    if (leaving !== undefined) this.forget(leaving);
    return leaving !== undefined;
  }

  #observe(inspected: InspectionEvent): void {
    const actor = inspected.actorRef as AnyActorRef;
    if (actor === this.#root) return this.#observeRoot(inspected);
    if (inspected.type === "@xstate.event" && inspected.event.type === "xstate.init") this.#add(actor); // INR3
    const running = this.#running.get(actor);
    if (running === undefined) return;
    if (inspected.type === "@xstate.event") this.#mailboxes.add(inspected);
    // oxlint-disable-next-line no-underscore-dangle -- XState's name
    if (inspected.type === "@xstate.microstep") running.isHandled ??= inspected._transitions.some(hasEffect);
    if (inspected.type !== "@xstate.snapshot") return;
    const { event } = inspected;
    this.#addStep(actor, running, this.#mailboxes.take(actor, event) ?? { event, source: undefined });
  }

  /** XState reports a snapshot after the owner has counted its step. */
  #observeRoot(inspected: InspectionEvent): void {
    if (inspected.type === "@xstate.event") this.#mailboxes.add(inspected);
    if (inspected.type !== "@xstate.snapshot") return;
    const id = this.#senderOf(inspected.actorRef, this.#mailboxes.take(inspected.actorRef, inspected.event));
    if (id === undefined) return;
    this.#sources.set(this.#options.countSteps(), id);
    if (this.#sources.size > INNER_STEPS_MAX) this.#sources.delete(this.#sources.keys().next().value as number);
  }

  #senderOf(receiver: object, mail: Mail | undefined): string | undefined {
    return mail?.source === undefined || mail.source === receiver ? undefined : this.#ids.get(mail.source);
  }

  /** XState reports no snapshot for a step that has thrown. */
  #failed(actor: AnyActorRef): void {
    const running = this.#running.get(actor);
    if (running === undefined) return;
    this.#addStep(actor, running, this.#mailboxes.currentOf(actor) ?? { event: { type: "" }, source: undefined });
  }

  #addStep(actor: AnyActorRef, running: Running, mail: Mail): void {
    const { clock, keepsPayloads } = this.#options;
    const { run } = running;
    const snapshot = actor.getSnapshot() as PartialSnapshot;
    const { status, context, error } = snapshot;
    const type = recordedType(mail.event.type);
    const isOwn = mail.source === actor || isReservedType(type);
    const isIgnored = !isOwn && running.isHandled !== true && snapshot === running.snapshot;
    const innerSource = this.#senderOf(actor, mail);
    const record = {
      number: (run.steps.at(-1)?.record.number ?? 0) + 1,
      atMs: Math.floor(clock.wallNow()),
      type,
      value: (snapshot.value ?? {}) as StateValue,
      status,
      ...(status === "error" && { error: sendableText(textOf(error)) }),
      ...(isIgnored && { isHandled: false }),
      ...(innerSource !== undefined && { innerSource }),
    };
    // The input is in `xstate.init`, and operators do not see that of the outermost machine either.
    const event = type === "xstate.init" ? { type } : mail.event;
    this.#keep(run, { record, payloads: keepsPayloads ? { event, context } : null }); // INR2
    run.isRead = false;
    running.snapshot = snapshot;
    running.isHandled = null;
    if (status === "active") return;
    run.endedAtMs = clock.now();
    this.#running.delete(actor);
  }

  /** The latest context of a running machine is alive anyway, so it is not counted. */
  #keep({ steps }: InnerRun, step: InnerStep): void {
    const previous = steps.at(-1);
    steps.push(step);
    if (steps.length > INNER_STEPS_MAX) this.#budget.delete(steps.shift() as InnerStep);
    if (step.payloads === null) return;
    if (previous !== undefined) this.#budget.add(previous, previous.payloads, step.payloads);
    if (step.record.status !== "active") this.#budget.add(step, step.payloads);
  }
}

function forgetPayloads(step: InnerStep): void {
  step.payloads = null;
}

function idOf({ id, _parent: parent }: AnyActorRef): string {
  const own = sendableText(shortened(textOf(id), SHOWN_ID_LENGTH_MAX));
  return parent?.["_parent"] === undefined ? own : `${idOf(parent)}/${own}`;
}
