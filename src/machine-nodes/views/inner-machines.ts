/**
 * Answers the questions that have `inner`, for a node's machine or a live actor: the _owner_. The first such question starts
 * a recorder, which ends when the questions do. An owner has no field for it, so nothing is spent while nobody looks.
 *
 * An owner calls `answerInner` for such a question, and `followRestart` between creating a `PlainActor` and starting it.
 * It adds `innerSourceOf` to the records of its own steps.
 */
import { propertyOf } from "../../base/mishaps.js";
import { encodePayload } from "../../tree/protocol/payloads/payload.js";
import { describeMachine } from "../../statechart/describe.js";
import { InnerRecorder, type InnerRun, type InnerStep } from "../../statechart/steps/inner-recorder.js";
import type { PlainActor } from "../../statechart/plain-actor.js";
import { recordedRefusal } from "../../statechart/refusing-guards.js";
import { revealedData, revealedFields } from "../../statechart/revealed-data.js";
import type { InnerMachine, StepRecord } from "../../statechart/steps/step-record.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { fitting, fittingLast } from "../../inspection/operating/fitting.js";
import type { MachineDetail } from "./operations.js";

/** How long a recording goes on without a question, and how long an ended machine stays in it, in milliseconds. */
export const INNER_KEPT_MS = 10_000;
const REVEALED_BYTES_MAX = 16_384;

interface InnerQuestion {
  readonly core: NodeCore;
  /** Null while no machine runs. */
  readonly actor: PlainActor | null;
  /** `publicContext` cannot filter what a machine passes to its children, so their payloads then stay hidden. */
  readonly hasPublicContext: boolean;
  /** The number of the owner's latest step. */
  readonly countSteps: () => number;
  /** The question's `innerAfter`, unchecked. Undefined if the asker does not know the owner's `boot`. */
  readonly cursor: unknown;
}

export type InnerAnswer = Pick<MachineDetail, "inner" | "innerOmitted">;

interface Recording {
  readonly recorder: InnerRecorder;
  cancelLapse: () => void;
}

const recordings = new WeakMap<object, Recording>();

export function answerInner(owner: object, question: InnerQuestion): InnerAnswer {
  const { core, cursor } = question;
  const recorder = prolong(owner, question);
  const oldestMs = core.options.clock.now() - INNER_KEPT_MS;
  for (const run of recorder.runs) if (run.endedAtMs !== null && run.endedAtMs < oldestMs) recorder.forget(run);
  const runs = [...recorder.runs].filter(({ steps }) => steps.length > 0);
  const inner = describeRuns(runs, cursor, core.maxBodyBytes() / 4);
  const shown = new Set(inner.map(({ run }) => run));
  for (const run of runs) run.isRead ||= shown.has(run.run);
  const innerOmitted = recorder.omitted + runs.length - inner.length;
  return innerOmitted === 0 ? { inner } : { inner, innerOmitted };
}

export function followRestart(owner: object, actor: PlainActor): void {
  recordings.get(owner)?.recorder.follow(actor, { hasStarted: false });
}

export function innerSourceOf(owner: object, stepNumber: number): Pick<StepRecord, "innerSource"> {
  return recordings.get(owner)?.recorder.sourceOf(stepNumber) ?? {};
}

function prolong(owner: object, question: InnerQuestion): InnerRecorder {
  const recording = recordings.get(owner) ?? { recorder: newRecorder(question), cancelLapse: () => {} };
  const lapse = (): void => {
    recordings.delete(owner);
    recording.recorder.close();
  };
  recordings.set(owner, recording);
  recording.cancelLapse();
  recording.cancelLapse = question.core.wait(lapse, INNER_KEPT_MS);
  return recording.recorder;
}

function newRecorder({ core, actor, hasPublicContext, countSteps }: InnerQuestion): InnerRecorder {
  const { clock, revealPayloads } = core.options;
  const recorder = new InnerRecorder({ clock, keepsPayloads: revealPayloads && !hasPublicContext, countSteps });
  if (actor !== null) recorder.follow(actor, { hasStarted: true });
  return recorder;
}

function describeRuns(runs: readonly InnerRun[], cursor: unknown, bytesMax: number): InnerMachine[] {
  const payloadBytesMax = Math.min(REVEALED_BYTES_MAX, bytesMax / 8 / runs.length);
  const wanted = runs.map((run) => {
    const after = propertyOf(cursor, String(run.run));
    const isKnown = typeof after === "number";
    const unread = run.steps.filter(({ record }) => !isKnown || record.number > after);
    return {
      id: run.id,
      run: run.run,
      chart: isKnown ? null : describeMachine(run.machine),
      current: describeStep(run, run.steps.at(-1) as InnerStep, payloadBytesMax),
      steps: unread.map((step) => describeStep(run, step, payloadBytesMax)),
    };
  });
  return fittingMachines(wanted, bytesMax);
}

/**
 * The machines that the asker knows go first, so the charts of new ones may wait for a later answer. Their steps share the
 * rest, and what a quiet machine leaves goes to the busier ones.
 */
function fittingMachines(wanted: readonly InnerMachine[], bytesMax: number): InnerMachine[] {
  const stepsOf = new Map(wanted.map(({ run, steps }) => [run, steps]));
  const knownFirst = wanted.toSorted((one, other) => Number(one.chart !== null) - Number(other.chart !== null));
  const heads = fitting(
    knownFirst.map((machine) => ({ ...machine, steps: [] })),
    bytesMax / 2,
  );
  const quietFirst = heads
    .map((head) => ({ ...head, steps: stepsOf.get(head.run) ?? [] }))
    .toSorted((one, other) => one.steps.length - other.steps.length);
  let roomBytes = bytesMax - encodePayload(heads, "result").length;
  const fitted = quietFirst.map((machine, index) => {
    const steps = fittingLast(machine.steps, roomBytes / (quietFirst.length - index));
    roomBytes -= encodePayload(steps, "result").length;
    return { ...machine, steps };
  });
  return fitted.toSorted((one, other) => one.run - other.run);
}

function describeStep({ machine }: InnerRun, { record, payloads }: InnerStep, bytesMax: number): StepRecord {
  const shown = { ...record, ...(record.isHandled === false && recordedRefusal(machine, record.value, record.type)) };
  if (payloads === null) return shown;
  const data = revealedFields(payloads.event, bytesMax);
  return { ...shown, ...(data !== undefined && { data }), context: revealedData(() => payloads.context, bytesMax) };
}
