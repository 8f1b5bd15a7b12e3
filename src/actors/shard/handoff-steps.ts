/**
 * Keeps an actor's hand-offs in step with its invocations. A hand-off is an invocation whose work a task or a workflow
 * run does. The record lists the open ones, and each change of that list is committed with a command for the service.
 *
 * HST3. A hand-off starts in the step that adds its invocation, and ends in the step that removes the invocation. It is
 *       released if that step applies its result, and otherwise cancelled. Loading an actor does neither.
 * HST4. A result is applied only while the record lists its id, which no other hand-off ever has.
 */
import { handoffOf, isInvoked } from "../../../machines/actors/progress.js";
import type { InvocationSpec } from "../../statechart/invocation.js";
import { StepFailure } from "../../statechart/step-failure.js";
import { randomId } from "../../time/clock.js";
import { type HandoffSpec, handoffSpecOf } from "../kind/handoff-logic.js";
import type { ShardContext } from "./context.js";
import { endCommand, startCommand, strayRelease } from "./handoff-commands.js";
import type { HandoffOutcome } from "./handoff-port.js";
import type { EncodedMessage } from "./messages.js";
import type { ActorRecord, Handoff } from "./record.js";
import type { Change, HandoffInput, Input } from "./steps.js";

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
    report(input: Extract<Input, { type: "report" }>): void;
  };
}

/** Applies a result, unless the actor is paused, waits for a retry, or is too new. The service keeps such a result. */
export function takeHandoff({ kind }: ShardContext, { id, tooNew, stepper }: HandoffTaker, input: HandoffInput): void {
  const { head } = stepper;
  const { result } = input;
  const handoff = head?.handoffs.find((each) => each.id === input.id); // HST4
  const isAwaited = head === null && tooNew !== null ? null : handoff !== undefined;
  if (head !== null && handoff !== undefined && result !== undefined && tooNew === null) {
    const report = { type: "snapshot", snapshot: snapshotOf(result.outcome) } as const;
    const { serial } = handoff;
    stepper.report({ type: "report", incarnation: head.incarnation, serial, report, meta: result.meta });
  }
  const isStray = isAwaited === false && result !== undefined;
  const target = { type: input.service, id: input.id };
  const messages = isStray ? [strayRelease({ kind: kind.name, id }, target)] : undefined;
  stepper.add({ input, messages, done: () => input.answer(isAwaited) });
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
function newHandoff({ kind, random }: ShardContext, { type, name }: HandoffSpec, { serial }: InvocationSpec): Handoff {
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
