/**
 * Keeps an actor's hand-offs in step with its invocations. A hand-off is an invocation whose work a task or a workflow
 * run does. The record lists the open ones, and each change of that list is committed with a command for the service.
 *
 * HST3. A hand-off starts in the step that adds its invocation, and ends in the step that removes the invocation. It is
 *       released if that step applies its result, and otherwise cancelled. Loading an actor does neither.
 * HST4. A result is applied only while the record lists its id, which no other hand-off ever has.
 * HST5. Resuming an actor that cannot handle cancelled or rejected work starts that work again.
 */
import { handoffOf, isInvoked } from "../../../../machines/actors/progress.js";
import { WrongStateError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import type { InvocationSpec } from "../../statechart/invocation.js";
import { StepFailure } from "../../statechart/step-failure.js";
import { randomId } from "../../../base/time/clock.js";
import { type HandoffSpec, handoffSpecOf } from "../../kind/handoff-logic.js";
import { activate } from "../residents/activation.js";
import { type ShardContext, wholeNowMs } from "../context.js";
import { endCommand, restartCommand, startCommand, strayRelease } from "./handoff-commands.js";
import type { HandoffOutcome, HandoffResult } from "./handoff-port.js";
import type { EncodedMessage } from "../messages/messages.js";
import type { ActorRecord, Handoff } from "../steps/record.js";
import type { Change, HandoffInput, Input } from "../steps/steps.js";

type Report = Extract<Input, { type: "report" }>;

/** Bounds the row, and the cancels of one step. */
const HANDOFFS_MAX = 1_000;

export interface HandoffStep {
  /** The actor before the change, for a change without a record. */
  readonly head?: ActorRecord;
  /** The number of the invocation whose result the step applies. */
  readonly settled?: number | undefined;
  /** Whether more starts can be kept in this queue. */
  hasCapacity?(queue: string): boolean;
}

/** Adds the starts and ends that follow from a step or a load (HST3). @throws StepFailure, what a `prepare` throws */
export function withHandoffs(context: ShardContext, change: Change, step: HandoffStep): Change {
  const record = (change.record ?? step.head) as ActorRecord;
  if (record.invocations.length + record.handoffs.length === 0) return change;
  const active = new Set(record.invocations.map(({ serial }) => serial));
  const handoffs = record.handoffs.filter(({ serial }) => active.delete(serial));
  const from = { kind: context.kind.name, id: record.id };
  const starts: EncodedMessage[] = [];
  for (const effect of change.effects ?? []) {
    const spec = effect.type === "start" ? handoffSpecOf(effect.spec.logic) : undefined;
    if (effect.type !== "start" || spec === undefined || !active.has(effect.spec.serial)) continue;
    const handoff = newHandoff(context, spec, effect.spec);
    handoffs.push(handoff);
    starts.push(startCommand(from, handoff, spec.prepare(inputOf(effect.spec)), change.cause?.meta));
  }
  const ends = record.handoffs
    .filter((handoff) => !handoffs.includes(handoff))
    .map((handoff) => endCommand(from, handoff, handoff.serial === step.settled ? "release" : "cancel"));
  if (starts.length + ends.length === 0) return change;
  checkStarts(context, starts, handoffs.length, step);
  return { ...change, record: { ...record, handoffs }, messages: [...(change.messages ?? []), ...ends, ...starts] };
}

/** The cancels for the step that deletes an actor. */
export function cancelsOf({ kind }: ShardContext, record: ActorRecord | null): readonly EncodedMessage[] | undefined {
  return record?.handoffs.map((handoff) => endCommand({ kind: kind.name, id: record.id }, handoff, "cancel"));
}

/** The actor that a result or a question is for. */
export interface HandoffTaker {
  readonly id: string;
  /** Why this host must not step the actor. */
  readonly tooNew: string | null;
  readonly stepper: {
    readonly head: ActorRecord | null;
    add(change: Change): void;
    report(input: Report): void;
  };
  retry(handoff: Handoff): void;
}

/** Applies a result, unless the actor is paused, waits for a retry, or is too new. The service keeps such a result. */
export function takeHandoff(context: ShardContext, taker: HandoffTaker, input: HandoffInput): void {
  const { id, tooNew, stepper } = taker;
  const { head } = stepper;
  const { result } = input;
  const handoff = head?.handoffs.find((each) => each.id === input.id); // HST4
  const isAwaited = head === null && tooNew !== null ? null : handoff !== undefined;
  const canTake = head !== null && handoff !== undefined && tooNew === null && isInvoked(head, handoff.serial);
  if (input.isLost === true) {
    const messages = canTake ? restartOf(context, taker, head, handoff) : [];
    return stepper.add({ input, messages, done: () => input.answer(messages.length > 0) });
  }
  if (canTake && result !== undefined) {
    const remedy = (record: ActorRecord): Change | undefined => remedyOf(context, taker, record, handoff, result);
    stepper.report({ ...reportOf(head, result), remedy: isStale(head, result) ? remedy : undefined });
  }
  const isStray = isAwaited === false && result !== undefined;
  const target = { type: input.service, id: input.id };
  const messages = isStray ? [strayRelease({ kind: context.kind.name, id }, target)] : undefined;
  stepper.add({ input, messages, done: () => input.answer(isAwaited) });
}

/** The report that applies the result of one of the actor's hand-offs. */
export function reportOf(
  { incarnation, handoffs }: ActorRecord,
  { id, outcome, endedAtMs, meta }: HandoffResult,
): Report {
  const { serial } = handoffs.find((each) => each.id === id) as Handoff;
  return {
    type: "report",
    incarnation,
    serial,
    report: { type: "snapshot", snapshot: snapshotOf(outcome) },
    endedAtMs,
    meta,
  };
}

/** Notes that an operator resumes an actor which a hand-off has paused (HST5). */
export function withResumption(context: ShardContext, record: ActorRecord): ActorRecord {
  const paused = handoffOf(record, record.pause?.serial ?? 0);
  if (paused === undefined) return record;
  const resumed = { ...paused, resumedAtMs: wholeNowMs(context) };
  return { ...record, handoffs: record.handoffs.map((each) => (each === paused ? resumed : each)) };
}

/** Whether the work was cancelled or rejected before an operator resumed its actor (HST5). */
export function isStale({ handoffs }: ActorRecord, { id, remedy, endedAtMs = 0 }: HandoffResult): boolean {
  return remedy !== undefined && endedAtMs <= (handoffs.find((each) => each.id === id)?.resumedAtMs ?? -1);
}

/** Returns undefined if the work cannot be started again, so that the actor is paused again. */
function remedyOf(
  context: ShardContext,
  taker: HandoffTaker,
  head: ActorRecord,
  handoff: Handoff,
  { remedy, endedAtMs = 0 }: HandoffResult,
): Change | undefined {
  if (remedy === "retry") {
    // The resume covers only this end. A later one may be dated before the resume, because the root has its own clock.
    const handoffs = head.handoffs.map((each) => (each.id === handoff.id ? { ...each, resumedAtMs: endedAtMs } : each));
    return { record: { ...head, handoffs }, done: () => taker.retry(handoff) };
  }
  try {
    const { spec, prepared } = prepareAgain(context, head, handoff);
    const from = { kind: context.kind.name, id: head.id };
    const next = newHandoff(context, spec, handoff);
    const handoffs = head.handoffs.map((each) => (each.id === handoff.id ? next : each));
    const messages = [endCommand(from, handoff, "cancel"), startCommand(from, next, prepared)];
    return { record: { ...head, handoffs }, messages };
  } catch {
    return undefined;
  }
}

/** If the lost work cannot be started again, the invocation fails instead. */
function restartOf(
  context: ShardContext,
  { id, stepper }: HandoffTaker,
  head: ActorRecord,
  handoff: Handoff,
): readonly EncodedMessage[] {
  try {
    return [restartCommand({ kind: context.kind.name, id }, handoff, prepareAgain(context, head, handoff).prepared)];
  } catch (thrown) {
    const error = new WrongStateError(
      `the ${handoff.type} ${handoff.id} was lost, and cannot start: ${textOf(thrown)}`,
    );
    stepper.report(reportOf(head, { id: handoff.id, actor: id, outcome: { error }, meta: undefined }));
    return [];
  }
}

/** The snapshot has the input of each active invocation. @throws what a `prepare` throws */
function prepareAgain(
  context: ShardContext,
  head: ActorRecord,
  { serial, type }: Handoff,
): { readonly spec: HandoffSpec; readonly prepared: unknown } {
  const activation = activate(context, head);
  for (const effect of activation.actor === null ? [] : activation.effects) {
    if (effect.type !== "start" || effect.spec.serial !== serial) continue;
    const spec = handoffSpecOf(effect.spec.logic);
    if (spec?.type === type) return { spec, prepared: spec.prepare(inputOf(effect.spec)) };
  }
  throw new Error(`the machine no longer invokes a ${type} there`);
}

/** The hand-offs whose results the actor could not take before this commit, and can now. */
export function resumedHandoffs(before: ActorRecord | null, after: ActorRecord): readonly Handoff[] {
  return after.handoffs.filter(
    ({ serial }) =>
      before !== null &&
      handoffOf(before, serial) !== undefined &&
      !isInvoked(before, serial) &&
      isInvoked(after, serial),
  );
}

/** The id is random, because a storage that has lost commits gives out an invocation's number again (HST4). */
function newHandoff(
  { kind, random }: ShardContext,
  { type, name }: HandoffSpec,
  { serial }: Pick<Handoff, "serial">,
): Handoff {
  return { serial, type, name, id: `${kind.name}-${randomId(random, 16)}` };
}

function inputOf({ snapshot }: InvocationSpec): unknown {
  return (snapshot as { readonly input?: unknown }).input;
}

function snapshotOf(outcome: HandoffOutcome): InvocationSpec["snapshot"] {
  const ended = { output: undefined, error: undefined, input: undefined };
  return "error" in outcome
    ? { ...ended, status: "error", error: outcome.error }
    : { ...ended, status: "done", output: outcome.output };
}

function checkStarts(
  { bytesMax }: ShardContext,
  starts: readonly EncodedMessage[],
  open: number,
  step: HandoffStep,
): void {
  if (open > HANDOFFS_MAX)
    throw new StepFailure("tooLarge", `it would wait for ${open} tasks and runs, and the limit is ${HANDOFFS_MAX}`);
  const bytes = starts.reduce((sum, { data }) => sum + data.length, 0);
  if (bytes > bytesMax) {
    const reason = `the tasks and runs that it starts have ${bytes} bytes, and the limit is ${bytesMax} (maxSnapshotBytes); pass smaller inputs, or raise the limit`;
    throw new StepFailure("tooLarge", reason);
  }
  if (starts.some(({ kind }) => step.hasCapacity?.(kind) === false))
    throw new StepFailure(
      "overloaded",
      "too many tasks or runs of its shard wait for their start (maxOutbox); try again later",
    );
}
