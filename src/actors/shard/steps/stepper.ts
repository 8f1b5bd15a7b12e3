/**
 * Takes the steps of one actor, ahead of their commits. It turns each input into steps, and has no other effect.
 *
 * SP1. A step that fails leaves the record as it was: the machine is dropped, and restored from that record.
 * SP2. A timer leaves the record in the step that it causes, and so does a message.
 * SP3. Timers that are due fire before the next input is applied. `timeline.ts` puts posts and results among them.
 * SP4. An error in the handling of a step or of its failure pauses this actor, and still settles the input.
 */
import type { AnyEventObject, StateValue } from "xstate";
import { HEALTHY_MS, isInvoked, MESSAGE_SERIAL, restartAtMs, retryOf } from "../../../../machines/actors/progress.js";
import { runDetached } from "../../../base/async-context.js";
import { shortened, surface } from "../../../base/mishaps.js";
import { isMeta } from "../../../tree/protocol/fields.js";
import type { Meta } from "../../../tree/protocol/messages.js";
import { type DurableActor, type StepInput, type StepResult, toFailure } from "../../statechart/durable-actor.js";
import { type InvocationEntry, invocationName } from "../../statechart/durable-persist.js";
import { alwaysStep } from "../../statechart/new-always.js";
import { Publisher } from "../../statechart/publisher.js";
import type { ActorPath } from "../../statechart/snapshot-codec.js";
import { StepFailure } from "../../statechart/step-failure.js";
import { randomId } from "../../../base/time/clock.js";
import type { OutgoingTask } from "../../kind/enqueue-action.js";
import type { OutgoingMessage } from "../../kind/messenger.js";
import { activate, dueAlways, newActor, type Stepped, steppedBy } from "../residents/activation.js";
import { type ShardContext, wholeNowMs } from "../context.js";
import { withHoldsPassedOn, withTimeoutPostponed } from "../invocations/held-invocations.js";
import { isUnknownAndIgnored } from "./ignored-events.js";
import { restoreImport } from "./import.js";
import { enqueueCommand, ENQUEUES } from "../handoffs/handoff-commands.js";
import type { HandoffResult } from "../handoffs/handoff-port.js";
import { cancelsOf, reportOf, withHandoffs, withResumption } from "../handoffs/handoff-steps.js";
import {
  decodeMessage,
  decodingProblem,
  type EncodedMessage,
  encodeOutgoing,
  postTimeOf,
  senderIn,
  sizeProblem,
  type Undeliverable,
} from "../messages/messages.js";
import { NO_RECENT_EVENTS, receiptOf, withEvent } from "./recent-events.js";
import { type ActorRecord, NO_HANDOFFS } from "./record.js";
import { Revision } from "./revision.js";
import type { Amendment, Arrival, Cause, Change, Input } from "./steps.js";
import { afterFailure, type Failing, reportFailure, reportPause, traceFailure } from "./supervision.js";
import { type Gap, Timeline } from "./timeline.js";
import { warnOfUnstarted } from "../handoffs/unstarted-handoffs.js";
import { contentOf, copyContent } from "../views.js";
import { addressOf, isReply } from "../../../tree/protocol/reply.js";
import { encodeWithin, endEventOf, refusalsAfter, refusalsAtDeletion } from "../messages/asks.js";

type Outgoing = OutgoingMessage | OutgoingTask;

export interface StepperPort {
  add(change: Change): void;
  /** Whether more messages for this kind can be kept. */
  hasOutboxCapacity(kind: string): boolean;
  /** The size of the largest message that can reach this kind. */
  messageBytesMax(kind: string): number;
  /** Whether messages are stored beside the actor's row. */
  readonly hasOverflow: () => boolean;
}

/** How far a clock may be set back before an actor's `updatedAtMs` follows it. */
const CLOCK_SKEW_MS = 60_000;

/**
 * Watchers take an earlier revision with a later time for a sign of lost commits, so the time waits for a clock that is
 * a little behind. A larger difference means that a clock was wrong, and its time must not stay.
 */
function nextUpdateMs(lastMs: number, nowMs: number): number {
  return lastMs - nowMs <= CLOCK_SKEW_MS ? Math.max(lastMs, nowMs) : nowMs;
}

export class Stepper {
  readonly timeline: Timeline;
  /** What the last `advance` has stopped for. */
  gap: Gap | null = null;
  readonly #context: ShardContext;
  readonly #port: StepperPort;
  readonly #id: string;
  readonly #publisher = new Publisher();
  /** The record after the last step. */
  #head: ActorRecord | null;
  #actor: DurableActor | null = null;
  #isMisfit = false;

  constructor(context: ShardContext, port: StepperPort, id: string, record: ActorRecord | null) {
    this.#context = context;
    this.#port = port;
    this.#id = id;
    this.#head = record;
    this.timeline = new Timeline(context, port.hasOverflow);
  }

  get head(): ActorRecord | null {
    return this.#head;
  }

  reset(record: ActorRecord | null): void {
    this.#head = record;
    this.#actor = null;
    this.#isMisfit = false;
  }

  add(change: Change): void {
    const recorded = this.#context.recorder?.record(this.#head, change) ?? change;
    if (change.record !== undefined) this.#head = change.record;
    this.#port.add(recorded);
  }

  /**
   * Loads the machine, and does what is due (SP3), up to a `gap`. With `offered`, it does only what precedes that result.
   */
  advance(offered?: HandoffResult): void {
    try {
      this.#advance(offered);
    } catch (thrown) {
      this.#giveUp("timer", thrown); // SP4
    }
  }

  #advance(offered: HandoffResult | undefined): void {
    this.gap = null;
    if (this.#head === null) return;
    this.#activate(true);
    const wakeAtMs = Revision.nextWakeOf(this.#head, this.#context.kind.settings.doneMs);
    const nowMs = this.#context.clock.wallNow();
    const isDue = wakeAtMs !== null && wakeAtMs <= nowMs;
    if (!isDue && offered === undefined && !this.timeline.hasResults) return;
    if (this.#head.isDone) return isDue ? this.add(this.deletion()) : undefined;
    this.#restartInvocations(this.#head.handoffs, nowMs);
    runDetached(() => this.#applyDue(nowMs, offered));
    this.#restartInvocations(this.#head.invocations, nowMs);
  }

  /** Takes the initial step, or imports `input`. The caller adds the change. @throws StepFailure, ActorError */
  creation(input: unknown, meta: Meta | undefined, origin: "call" | "import" | "post", eventMs?: number): Change {
    const isImport = origin === "import";
    const incarnation = randomId(this.#context.random, 20);
    const actor = newActor(this.#context, this.#id, incarnation, this.#publisher);
    const atMs = wholeNowMs(this.#context);
    const result = isImport
      ? restoreImport(this.#context, this.#id, actor, input as Uint8Array, atMs)
      : actor.create(input, atMs, eventMs);
    const blank = { id: this.#id, incarnation, revision: 0, createdAtMs: atMs, updatedAtMs: atMs, pause: null };
    const base = {
      ...blank,
      retries: [],
      parked: [],
      recent: NO_RECENT_EVENTS,
      handoffs: NO_HANDOFFS,
      ...steppedBy(this.#context, result),
    };
    const change = this.#changeOf(base, base, result, atMs, {
      source: "create",
      event: isImport ? { type: "imported" } : { type: "xstate.init", input },
      isPosted: origin === "post",
      meta,
    });
    this.#actor = actor;
    return change;
  }

  /** Applies a creation from a transaction, unless the actor exists. If the first step fails, it becomes a dead letter. */
  createPosted(input: Arrival): void {
    if (this.#head !== null) return this.add({ input });
    this.add({ ...this.#creationFrom(input.data), input });
  }

  /** Creates the missing actor for a message with the option `create`, and applies the message before anything that is due. */
  createFor(input: Arrival): void {
    const { data } = input;
    const problem = input.problem ?? sizeProblem(data, this.#context.bytesMax);
    const change = problem === null ? this.#creationFrom(data) : { deadLetters: this.#undeliverable([data], problem) };
    const { record } = change;
    if (!record) return this.add({ ...change, input });
    if (record.isDone)
      return this.add({ ...change, input, deadLetters: this.#undeliverable([data], "the receiver has finished") });
    this.add({ ...change, input, record: { ...record, parked: [data] }, isJoined: true });
    this.#applyMessage(0);
  }

  /** Returns the initial step, or a dead letter. */
  #creationFrom(data: Uint8Array): Change {
    try {
      const problem = decodingProblem(data, this.#context.bytesMax);
      if (problem !== null) throw new Error(problem);
      const message = decodeMessage(data);
      if (message === null) throw new Error("it cannot be read");
      const input: unknown = message.create === undefined ? message.event["input"] : message.create.input;
      return this.creation(input, isMeta(message.meta) ? message.meta : undefined, "post", postTimeOf(message));
    } catch (thrown) {
      return { deadLetters: this.#undeliverable([data], `its creation failed: ${toFailure(thrown).message}`) };
    }
  }

  /** Steps the machine from `base`, which is the head with changed bookkeeping. The caller adds the change. */
  attempt(input: StepInput, cause: Cause, base: ActorRecord = this.#head as ActorRecord): Change | StepFailure {
    try {
      this.#activate();
      if (this.#actor === null) throw new Error(this.#head?.pause?.reason);
      const atMs = this.#timeAfter(base);
      const result = this.#actor.step(input, atMs);
      const settled = input.type === "report" ? input.serial : undefined;
      return this.#changeOf(base, steppedBy(this.#context, result), result, atMs, cause, settled);
    } catch (thrown) {
      this.#discardStep();
      return toFailure(thrown);
    }
  }

  #discardStep(): void {
    this.#actor = null; // SP1
    // The step may have changed a context in place, which running invocations can read.
    if ((this.#head?.invocations.length ?? 0) > 0) this.#activate();
  }

  deletion(): Change {
    const deadLetters = this.#undeliverable(this.#head?.parked ?? [], "the receiver was deleted");
    this.#actor = null;
    this.#isMisfit = false;
    this.gap = null;
    const messages = cancelsOf(this.#context, this.#head);
    const refusals = refusalsAtDeletion(this.#head);
    return { record: null, messages, deadLetters, refusals, done: () => this.#context.observer.count?.("deletion") };
  }

  /** Ends a pause whose cause is not the snapshot. */
  resumption(isDiscarding: boolean, meta: Meta | undefined): Change | StepFailure {
    const head = this.#head as ActorRecord;
    const { cause: failed, serial = 0 } = head.pause ?? {};
    const base = { ...withResumption(this.#context, head), pause: null, retries: [] };
    const cause = runtimeCause("resumed", meta);
    if (isDiscarding && failed === "timer")
      return this.attempt({ type: "timer", serial, isDiscarded: true }, cause, base);
    const discarded = isDiscarding && failed === "message" ? 1 : 0;
    const deadLetters = this.#undeliverable(head.parked.slice(0, discarded), "it was discarded by resume");
    return { record: this.#revise({ ...base, parked: head.parked.slice(discarded) }, cause), cause, deadLetters };
  }

  /** Stores a message with its receiver. `advance` applies it. */
  park(input: Arrival): void {
    const head = this.#head;
    const problem = input.problem ?? this.#whyNotParked(input.data);
    if (head === null || problem !== null) {
      return this.add({ input, deadLetters: this.#undeliverable([input.data], problem ?? "") });
    }
    this.add({ input, record: { ...head, parked: [...head.parked, input.data] } });
  }

  amend(input: Amendment): void {
    const head = this.#head;
    const record = head && input.amend(head);
    if (record === null || record === head) this.add({ input, done: input.done });
    else if (record.pause === head?.pause) this.add({ input, record, done: input.done });
    else this.add({ ...this.#pausing(record), input });
  }

  /** Applies what an invocation reports, unless its state was left or its run was given up. */
  report(input: Extract<Input, { type: "report" }>): void {
    try {
      this.#report(input);
    } catch (thrown) {
      this.#giveUp("invocation", thrown, input);
    }
  }

  #report(input: Extract<Input, { type: "report" }>): void {
    const { incarnation, serial, report, endedAtMs, meta, isOverrun = false } = input;
    const head = this.#head;
    // The step is added even so: if the steps before it are rolled back, the report may count after all.
    if (head?.incarnation !== incarnation || !isInvoked(head, serial)) return this.add({ input });
    const invocation = head.invocations.find((each) => each.serial === serial) as InvocationEntry;
    const name = invocationName(invocation);
    const event = report.type === "event" ? report.event : snapshotEvent(invocation.path.at(-1) ?? "", report.snapshot);
    const isHealthy = (retryOf(head, serial)?.retryAtMs ?? Infinity) + HEALTHY_MS <= this.#context.clock.wallNow();
    const base = isHealthy ? { ...head, retries: head.retries.filter((retry) => retry.serial !== serial) } : head;
    const step: Cause = { source: "invocation", event, meta };
    const change = isOverrun
      ? new StepFailure(
          "tooLarge",
          "it sends events faster than they can be committed, and exceeds callbackBytesMax; send fewer, or raise the limit",
        )
      : this.attempt({ type: "report", serial, report, eventMs: endedAtMs }, step, base);
    const outcome = change instanceof StepFailure ? (input.remedy?.(head) ?? change) : change;
    if (outcome instanceof StepFailure) this.#failed({ cause: "invocation", serial, name, step }, outcome, input);
    else this.add({ ...outcome, input });
  }

  #applyDue(nowMs: number, offered: HandoffResult | undefined): void {
    // The bound makes a cycle of timers without delay wait for a commit.
    let timersLeft = (this.#head as ActorRecord).timers.length;
    for (let hasMessages = false; ;) {
      const head = this.#head as ActorRecord;
      const due = this.timeline.next(head, nowMs, offered, timersLeft > 0);
      if (due === null) return;
      if (due.type === "gap") return void (this.gap = due.gap);
      if (due.type === "result") this.report(reportOf(head, due.result));
      else if (due.type === "timer") {
        timersLeft--;
        this.#fireTimer();
      } else {
        // The rest stays due, so the actor is woken after the commit.
        if (hasMessages && !due.isUrgent && this.#context.budget.isFull) return;
        hasMessages = true;
        this.#applyMessage(due.place);
      }
    }
  }

  /** Within a step, `mayMove` is false, because the step has chosen its base already. */
  #activate(mayMove = false): void {
    const head = this.#head;
    if (this.#actor !== null || this.#isMisfit || head === null || head.isDone) return;
    const activation = activate(this.#context, head, this.#publisher);
    if (activation.actor === null) return this.#pauseAsMisfit(head, shortened(activation.reason));
    const { migrated, effects } = activation;
    const wasMisfit = head.pause?.cause === "snapshot";
    const timers = activation.actor.presentTimers(head.timers);
    const due = mayMove ? dueAlways(this.#context, head, activation, this.#timeAfter(head)) : [];
    if (migrated === null && !wasMisfit) {
      const loaded = timers === head.timers ? { effects } : { effects, record: { ...head, timers } };
      return this.#activated(activation.actor, head, loaded, due);
    }
    const cause = runtimeCause(migrated === null ? "resumed" : "migrated");
    const record = this.#revise({ ...head, timers, ...migrated, pause: wasMisfit ? null : head.pause }, cause);
    this.#activated(activation.actor, head, { record, cause, effects }, due);
  }

  /** A newer machine may have added or removed hand-offs. */
  #activated(actor: DurableActor, head: ActorRecord, loaded: Change, due: readonly ActorPath[]): void {
    let change: Change;
    try {
      change = withHandoffs(this.#context, loaded, { head });
    } catch (thrown) {
      return this.#pauseAsMisfit(head, shortened(`a task or run cannot be started: ${toFailure(thrown).message}`));
    }
    this.#actor = actor;
    if (due.length > 0) this.#takeAlways(change, due);
    else if (change.record !== undefined || change.effects?.length !== 0) this.add(change);
  }

  /** The steps share the commit of the migration: a later load would not know that the machine has changed. */
  #takeAlways(loaded: Change, due: readonly ActorPath[]): void {
    this.add({ ...loaded, isJoined: true });
    for (const [place, path] of due.entries()) {
      const change = runDetached(() => this.attempt(alwaysStep(path), runtimeCause("migrated")));
      if (change instanceof StepFailure) return this.add({});
      this.add({ ...change, isJoined: place < due.length - 1 });
    }
  }

  #pauseAsMisfit(head: ActorRecord, reason: string): void {
    this.#isMisfit = true;
    if (head.pause?.reason === reason) return;
    const pause = { cause: "snapshot", reason, atMs: wholeNowMs(this.#context), error: null, serial: 0 } as const;
    this.add(this.#pausing({ ...head, pause }));
  }

  /** SP4. It reads nothing that the machine has produced, because that may be what has thrown. */
  #giveUp(cause: Failing["cause"], thrown: unknown, input?: Input): void {
    const head = this.#head;
    this.#actor = null;
    if (head === null || head.isDone || head.pause !== null) return this.add({ input, done: () => surface(thrown) });
    const failure = toFailure(thrown);
    const reason = shortened(`a step could not be completed: ${failure.message}`);
    const record = { ...head, pause: { cause, reason, atMs: wholeNowMs(this.#context), error: null, serial: 0 } };
    this.add({ input, record, done: () => reportPause(this.#context, record, failure) });
  }

  #pausing(paused: ActorRecord, meta?: Meta, failure?: StepFailure): Change {
    const cause = runtimeCause("paused", meta);
    return { record: this.#revise(paused, cause), cause, done: () => reportPause(this.#context, paused, failure) };
  }

  #fireTimer(): void {
    const { serial, type, dueAtMs } = (this.#head as ActorRecord).timers[0] as ActorRecord["timers"][number];
    const event = (this.#context.recorder && this.#actor?.delayedEvent(serial)) ?? { type };
    const step: Cause = { source: "timer", event, dueAtMs };
    const change = this.attempt({ type: "timer", serial, eventMs: dueAtMs }, step); // SP2
    if (change instanceof StepFailure) this.#failed({ cause: "timer", serial, name: type, step }, change, undefined);
    else this.#addUnlessPostponed(change);
  }

  /** Only the timer's step shows whether it is the timeout of an invocation that a deploy has held. */
  #addUnlessPostponed(fired: Change): void {
    const postponed = withTimeoutPostponed(this.#context, this.#head as ActorRecord, fired.record as ActorRecord);
    if (postponed === null) return this.add(fired);
    this.add({ record: postponed });
    this.#discardStep();
  }

  #applyMessage(place: number): void {
    if (place > 0) this.#moveToFront(place);
    const head = this.#head as ActorRecord;
    const message = decodeMessage(head.parked[0] as Uint8Array);
    const { event, meta } = message ?? {};
    const retries = head.retries.filter(({ serial }) => serial !== MESSAGE_SERIAL);
    const base = { ...head, parked: head.parked.slice(1), retries }; // SP2
    if (event === undefined) {
      return this.add({ record: base, deadLetters: this.#undeliverable(head.parked.slice(0, 1), "it cannot be read") });
    }
    const receiver = this.#receiverOf(event);
    if (receiver === null) return this.add({ record: base });
    const { shown, ...path } = receiver;
    const step: Cause = {
      source: "message",
      event: shown,
      meta: isMeta(meta) ? meta : undefined,
      sender: senderIn(message),
    };
    const change = this.attempt({ type: "event", event, eventMs: postTimeOf(message), ...path }, step, base);
    if (change instanceof StepFailure)
      this.#failed({ cause: "message", serial: MESSAGE_SERIAL, name: shown.type, step }, change, undefined);
    else if (postTimeOf(message) !== undefined && isUnknownAndIgnored(this.#context.kind, head, change)) {
      const reason = `no state of the machine declares the event ${shortened(shown.type, 100)}`;
      this.add({ ...change, deadLetters: this.#undeliverable(head.parked.slice(0, 1), reason) });
    } else this.add(change);
  }

  /** A reply goes to the ask that waits for it. Returns null if none does. */
  #receiverOf(event: AnyEventObject): { readonly path?: ActorPath; readonly shown: AnyEventObject } | null {
    if (!isReply(event)) return { shown: event };
    this.#activate();
    const path = this.#actor?.pathOfAsk(addressOf(event.to)?.askId);
    return path === undefined ? null : { path, shown: endEventOf(path.at(-1) ?? "", event) };
  }

  /** A message that fails is retried as the first one. */
  #moveToFront(place: number): void {
    const head = this.#head as ActorRecord;
    this.add({ record: { ...head, parked: [head.parked[place] as Uint8Array, ...head.parked.toSpliced(place, 1)] } });
  }

  #restartInvocations(invocations: readonly { readonly serial: number }[], nowMs: number): void {
    const head = this.#head as ActorRecord;
    const due = invocations.filter(({ serial }) => restartAtMs(head, serial) <= nowMs).map(({ serial }) => serial);
    if (due.length === 0 || head.pause !== null) return;
    const retries = head.retries.map((retry) => (due.includes(retry.serial) ? { ...retry, isStarted: true } : retry));
    this.add({ record: { ...head, retries } });
  }

  #failed(failing: Failing, failure: StepFailure, input: Input | undefined): void {
    // The machine was dropped, but the snapshot could not be restored: the actor is paused already.
    if (this.#isMisfit) return this.add({ input });
    const head = this.#head as ActorRecord;
    const record = afterFailure(this.#context, head, failing, failure);
    const isSnoozed = retryOf(record, failing.serial)?.failures === (retryOf(head, failing.serial)?.failures ?? 0);
    if (isSnoozed) return this.add({ record, input });
    const change: Change =
      record.pause === null
        ? { record, done: () => reportFailure(this.#context, this.#id, failing, failure) }
        : this.#pausing(record, failing.step.meta, failure);
    const done = (): void => {
      traceFailure(this.#context, this.#id, failing, failure);
      change.done?.();
    };
    this.add({ ...change, input, done });
  }

  #whyNotParked(data: Uint8Array): string | null {
    if (this.#head === null) return "the receiver does not exist";
    return this.#head.isDone ? "the receiver has finished" : sizeProblem(data, this.#context.bytesMax);
  }

  #undeliverable(messages: readonly Uint8Array[], reason: string): readonly Undeliverable[] {
    return messages.map((data) => ({ id: this.#id, data, reason }));
  }

  /** @throws StepFailure */
  #changeOf(
    base: ActorRecord,
    stepped: Stepped,
    result: StepResult,
    atMs: number,
    cause: Cause,
    settled?: number,
  ): Change {
    const change = this.#machineChangeOf(withHoldsPassedOn(this.#context, base, stepped), stepped, result, atMs, cause);
    if (result.unstarted.length > 0) warnOfUnstarted(this.#context.kind, result.unstarted);
    if (stepped.invocations.length + base.handoffs.length === 0) return change;
    const hasCapacity = (queue: string): boolean => !hasCaller(cause) || this.#port.hasOutboxCapacity(queue);
    return withHandoffs(this.#context, change, { settled, hasCapacity });
  }

  #machineChangeOf(base: ActorRecord, stepped: Stepped, result: StepResult, atMs: number, cause: Cause): Change {
    const { value, effects, messages: outgoing } = result;
    // Other events may be meant for a child machine, whose transitions are not observed.
    const isHandled = cause.source === "caller" || cause.source === "message" ? result.isHandled : undefined;
    const messages = outgoing.length === 0 ? undefined : this.#encode(outgoing as readonly Outgoing[], cause);
    const content = cause.source === "caller" ? copyContent(result) : undefined;
    const record = this.#revise(
      stepped.isDone ? { ...base, parked: [] } : base,
      cause,
      stepped,
      value,
      atMs,
      isHandled,
    );
    const refusals = refusalsAfter(base.snapshot, cause, result, isHandled);
    if (!stepped.isDone) return { record, cause, effects, messages, refusals, content, isHandled };
    const deadLetters = this.#undeliverable(base.parked, "the receiver has finished");
    return { record, cause, effects, messages, deadLetters, refusals, isHandled };
  }

  #encode(outgoing: readonly Outgoing[], cause: Cause): readonly EncodedMessage[] {
    const { meta } = cause;
    const { kind, bytesMax, random } = this.#context;
    const from = { kind: kind.name, id: this.#id };
    const atMs = wholeNowMs(this.#context);
    const encode = (message: OutgoingMessage): EncodedMessage => encodeOutgoing(from, message, atMs, meta);
    const messages = outgoing.map((each) =>
      "prepare" in each
        ? enqueueCommand(from, each, atMs, random, meta)
        : encodeWithin(Math.min(bytesMax, this.#port.messageBytesMax(each.kind)), each, encode),
    );
    const bytes = messages.reduce((sum, { data }) => sum + data.length, 0);
    if (bytes > bytesMax)
      throw new StepFailure(
        "tooLarge",
        `its messages have ${bytes} bytes, and the limit is ${bytesMax} (maxSnapshotBytes); send less in one step, or raise the limit`,
      );
    for (const { kind: to, data } of messages) {
      const limit = this.#port.messageBytesMax(to);
      if (data.length <= limit) continue;
      throw new StepFailure(
        "tooLarge",
        `a message to ${to} has ${data.length} bytes, and the transport carries ${limit}; send a reference to the data instead`,
      );
    }
    // Only a caller can be turned away. Any other step may be the one that empties another outbox.
    if (!hasCaller(cause)) return messages;
    const full = messages.find((message) => !this.#port.hasOutboxCapacity(message.kind));
    if (full?.kind === ENQUEUES)
      throw new StepFailure(
        "overloaded",
        "too many tasks of enqueueTask wait for the queue (maxOutbox); try again later",
      );
    if (full !== undefined)
      throw new StepFailure(
        "overloaded",
        `too many messages to ${full.kind} are undelivered (maxOutbox); check that the kind has a host, and try again later`,
      );
    return messages;
  }

  #timeAfter(base: ActorRecord): number {
    return nextUpdateMs(base.updatedAtMs, wholeNowMs(this.#context));
  }

  #revise(
    base: ActorRecord,
    { source, event, key, sender }: Cause,
    stepped: Stepped = base,
    value: StateValue = contentOf(stepped.snapshot).value,
    updatedAtMs: number = this.#timeAfter(base),
    isHandled?: boolean,
  ): ActorRecord {
    const { recentEvents } = this.#context.kind.settings;
    const receipt = isHandled === undefined ? undefined : receiptOf(key, isHandled);
    const type = shortened(event.type, 100);
    const recent = withEvent(base.recent, [type, source, updatedAtMs, value, receipt], recentEvents, sender);
    return new Revision(base, stepped, updatedAtMs, recent, value);
  }
}

function hasCaller({ source, isPosted }: Cause): boolean {
  return source === "caller" || (source === "create" && isPosted !== true);
}

function runtimeCause(type: "migrated" | "paused" | "resumed", meta?: Meta): Cause {
  return { source: "runtime", event: { type }, meta };
}

/** The event that XState gives the parent for this snapshot of a child. */
function snapshotEvent(
  actorId: string,
  snapshot: { status: string; output?: unknown; error?: unknown },
): AnyEventObject {
  if (snapshot.status === "done") return { type: `xstate.done.actor.${actorId}`, output: snapshot.output, actorId };
  if (snapshot.status === "error") return { type: `xstate.error.actor.${actorId}`, error: snapshot.error, actorId };
  return { type: `xstate.snapshot.${actorId}`, snapshot };
}
