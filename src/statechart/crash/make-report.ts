/** Makes the report of a crash, within its length, and has it prove itself. */
import type { AnyActorRef, AnyEventObject, AnyStateMachine, StateValue } from "xstate";
import { propertyOf } from "../../base/mishaps.js";
import { redactSecrets } from "../../base/secrets.js";
import type { CrashCause, FailedStep, InnerStep } from "../steps/crash-cause.js";
import { systemIdOf } from "../guards/system-ids.js";
import { activeStates, innermostStates } from "../view.js";
import {
  type CrashedStep,
  type CrashReport,
  EARLIER_STEPS_MAX,
  type InnerCrash,
  REPORT_LENGTH_MAX,
  REST,
} from "./crash-report.js";
import { DataEncoder, markerOf } from "./data-encoder.js";
import { earlierProofOf, PROOF_LENGTH_MAX, proofOf } from "./replay/proof.js";
import type { MessageChecks } from "./replay/replay-run.js";
import { reportedError } from "./reported-error.js";

/** A step before the crashing one, and the machine after it. */
export interface EarlierStep extends Pick<CrashReport, "atMs" | "sender"> {
  readonly event: AnyEventObject;
  readonly view: { readonly value: StateValue; readonly context: unknown };
}

export interface Crash extends Pick<CrashReport, "name" | "runsAs" | "sender" | "maxIterations"> {
  readonly machine: AnyStateMachine;
  readonly input: unknown;
  /** The `systemId` of the outermost machine. */
  readonly systemId?: string | undefined;
  /** The node that has run the machine. */
  readonly node: object | undefined;
  /** A report has only the part of a context that this selects, no input, and no inner machine. */
  readonly publicContext: ((context: never) => unknown) | null | undefined;
  readonly cause: CrashCause;
  /** What `history.redact` leaves of the cause's event, if it removes anything. A report has only this. */
  readonly redactedEvent?: AnyEventObject | undefined;
  readonly thrown: unknown;
  /** The steps of this run that came directly before the cause, oldest first. The oldest gives only its view. */
  readonly earlier: readonly EarlierStep[];
  /** For a machine whose messages are a part of its step. */
  readonly checks?: MessageChecks;
}

/** The encoder only estimates lengths, so it gets this share of what is left. */
const DATA_SHARE = 0.9;
const OMITTED = markerOf("omitted", "too large");

/** Returns null if the report is too long even without data, as for a machine with thousands of actors. */
export function makeReport(crash: Crash): CrashReport | null {
  const inner = crash.publicContext ? [] : (crash.cause.inner ?? []);
  const report = fittingReport(crash, inner) ?? fittingReport(crash, []);
  // A replay gets JSON, so the proof does too.
  return report && withProofs(JSON.parse(JSON.stringify(report)) as CrashReport, crash, inner);
}

function fittingReport(crash: Crash, inner: readonly InnerStep[]): CrashReport | null {
  const bare = withoutData(crash, inner);
  const report = [withData(bare, crash, inner), bare].find((each) => roomIn(each) >= 0);
  if (report === undefined) return null;
  const whole = { ...report, earlier: earlierOf(crash, roomIn(report)) };
  return roomIn(whole) >= 0 ? whole : report;
}

/** Leaves room for the proofs of the crashing steps and of `earlier`. */
function roomIn(report: CrashReport): number {
  const proofCount = 2 + (report.inner?.length ?? 0);
  return REPORT_LENGTH_MAX - proofCount * PROOF_LENGTH_MAX - JSON.stringify(report).length;
}

function withProofs(report: CrashReport, crash: Crash, innerSteps: readonly InnerStep[]): CrashReport {
  const { machine, cause, checks } = crash;
  const outermost = { machine, step: cause, innerPlace: null, checks };
  const proof = proofOf(report, outermost);
  const earlier = report.earlier && { ...report.earlier, proof: earlierProofOf(report, outermost, proof) };
  const inner = report.inner?.map((crashed, innerPlace) => {
    const step = innerSteps[innerPlace] as InnerStep;
    return { ...crashed, proof: proofOf(report, { machine: step.machine, step, innerPlace, checks }) };
  });
  return { ...report, proof, earlier, ...(inner !== undefined && { inner }) };
}

// What a report has even if no data fits

function withoutData(crash: Crash, inner: readonly InnerStep[]): CrashReport {
  const { machine, name, runsAs, sender, maxIterations, cause, thrown, node } = crash;
  const { eventMs, systemIds = [] } = cause;
  return {
    version: 2,
    name,
    runsAs,
    error: reportedError(thrown),
    ...(eventMs !== undefined && { eventMs }),
    sender,
    maxIterations,
    node: { path: propertyOf(node, "path"), state: propertyOf(node, "state") },
    systemIds: systemIds.map(redactSecrets),
    ...bareStep(machine, cause, crash.systemId),
    earlier: null,
    ...(inner.length > 0 && { inner: inner.map(bareInnerStep) }),
  };
}

function bareStep(machine: AnyStateMachine, { before, thrownBy, atMs }: FailedStep, systemId: unknown): CrashedStep {
  const history = Object.entries(before?.historyValue ?? {});
  const children = Object.entries<AnyActorRef | undefined>(before?.children ?? {});
  return {
    machine: machine.id,
    thrownBy,
    atMs,
    ...(typeof systemId === "string" && { systemId: redactSecrets(systemId) }),
    states: before && statesOf(before.value as StateValue),
    history: history.map(([id, states]) => [id, ...states.map((state) => state.id)]),
    children: children.map(([id, child]) => namesOf(id, child).map(redactSecrets)),
    context: OMITTED,
    event: OMITTED,
  };
}

function bareInnerStep(step: InnerStep): InnerCrash {
  const { actor, machine } = step;
  return { id: redactSecrets(actor.id), sources: sourcesOf(actor), ...bareStep(machine, step, systemIdOf(actor)) };
}

function sourcesOf(actor: AnyActorRef): string[] {
  const sources: string[] = [];
  for (let each = actor; each["_parent"] !== undefined; each = each["_parent"]) {
    sources.unshift(typeof each.src === "string" ? each.src : "");
  }
  return sources;
}

function statesOf(value: StateValue): string[] {
  return innermostStates(activeStates(value));
}

/** A child that has finished or failed has given up its `systemId`. One that is stopped was running before the crash. */
function namesOf(id: string, child: AnyActorRef | undefined): string[] {
  const status = propertyOf(child?.getSnapshot(), "status");
  const systemId = child === undefined || status === "done" || status === "error" ? undefined : systemIdOf(child);
  return typeof systemId === "string" ? [id, systemId] : [id];
}

// The data

/** The innermost machine comes first, because the fault is most likely there. */
function withData(report: CrashReport, crash: Crash, innerSteps: readonly InnerStep[]): CrashReport {
  let filled = report;
  for (const [place, step] of [...innerSteps.entries()].toReversed()) {
    const data = innerData(step, (roomIn(filled) * DATA_SHARE * 3) / 4);
    filled = { ...filled, inner: filled.inner?.map((each, at) => (at === place ? { ...each, ...data } : each)) ?? [] };
  }
  const { before, original } = crash.cause;
  const encoder = new DataEncoder(roomIn(filled) * DATA_SHARE, original);
  if (before === null) return { ...filled, context: null, event: encodeStart(encoder, crash) };
  const encodedEvent = encodeEvent(encoder, crash);
  return { ...filled, event: encodedEvent, context: encodeContext(encoder, crash, before.context) };
}

function innerData({ before, event, original }: InnerStep, lengthMax: number): Pick<CrashedStep, "event" | "context"> {
  const encoder = new DataEncoder(lengthMax, original);
  return { event: encoder.encode("event", event), context: before && encoder.encode("context", before.context) };
}

function encodeEvent(encoder: DataEncoder, { cause, redactedEvent }: Crash): unknown {
  if (redactedEvent === undefined) return encoder.encode("event", cause.event);
  const rest = { [REST]: markerOf("omitted", "what history.redact leaves out") };
  return { ...(encoder.encode("event", { ...redactedEvent, type: cause.event.type }) as object), ...rest };
}

function encodeStart(encoder: DataEncoder, { cause, input, publicContext }: Crash): unknown {
  const { type } = cause.event;
  if (publicContext && input !== undefined) return { type, input: markerOf("omitted", "left out for publicContext") };
  return encoder.encode("event", { type, input });
}

function encodeContext(encoder: DataEncoder, { publicContext }: Crash, context: unknown): unknown {
  if (!publicContext) return encoder.encode("context", context);
  const rest = { [REST]: markerOf("omitted", "what publicContext leaves out") };
  try {
    const selected = publicContext(context as never);
    const isRecord = typeof selected === "object" && !Array.isArray(selected);
    if (!isRecord) return rest;
    const fields = Object.defineProperties({}, Object.getOwnPropertyDescriptors(selected));
    return { ...(encoder.encode("context", fields) as object), ...rest };
  } catch {
    return rest;
  }
}

function earlierOf(crash: Crash, lengthMax: number): CrashReport["earlier"] {
  const [oldest, ...later] = crash.earlier.slice(-EARLIER_STEPS_MAX - 1);
  if (oldest === undefined || later.length === 0) return null;
  const states = statesOf(oldest.view.value);
  const frame = { states, steps: later.map(({ atMs, sender }) => ({ atMs, sender, event: null })) };
  const encoder = new DataEncoder((lengthMax - JSON.stringify(frame).length) * DATA_SHARE);
  const context = encodeContext(encoder, crash, oldest.view.context);
  const steps = later.map(({ atMs, sender, event }, index) => {
    return { atMs, sender, event: encoder.encode(`steps.${index}.event`, event) };
  });
  return { states, context, steps };
}
