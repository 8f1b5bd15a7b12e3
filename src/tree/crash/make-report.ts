/** Makes the report of a crash. Nothing is prepared before a crash, so a running machine pays nothing for it. */
import type { AnyActorRef, AnyEventObject, AnyStateMachine, StateValue } from "xstate";
import { isThrownData, propertyOf, shortened, textOf } from "../../base/mishaps.js";
import { redactedStart, redactSecrets } from "../../base/secrets.js";
import type { CrashCause } from "../statechart/crash-cause.js";
import { systemIdOf } from "../statechart/system-ids.js";
import { activeStates, innermostStates } from "../statechart/view.js";
import { type CrashReport, EARLIER_STEPS_MAX, REPORT_LENGTH_MAX, REST } from "./crash-report.js";
import { crashTextForLog } from "./crash-text.js";
import { DataEncoder, markerOf } from "./data-encoder.js";

/** A step before the crashing one, and the machine after it. */
export interface EarlierStep extends Pick<CrashReport, "atMs" | "sender"> {
  readonly event: AnyEventObject;
  readonly view: { readonly value: StateValue; readonly context: unknown };
}

export interface Crash extends Pick<CrashReport, "name" | "runsAs" | "sender" | "maxIterations"> {
  readonly machine: AnyStateMachine;
  readonly input: unknown;
  /** A report has only the part of a context that this selects, and no input. */
  readonly publicContext: ((context: never) => unknown) | null | undefined;
  readonly cause: CrashCause;
  /** What `history.redact` leaves of the cause's event, if it removes anything. A report has only this. */
  readonly redactedEvent?: AnyEventObject | undefined;
  readonly thrown: unknown;
  /** The steps of this run that came directly before the cause, oldest first. The oldest gives only its view. */
  readonly earlier: readonly EarlierStep[];
}

const MESSAGE_LENGTH_MAX = 1_000;
const STACK_LENGTH_MAX = 4_000;
/** The encoder only estimates lengths, so it gets this share of what is left. */
const DATA_SHARE = 0.9;

/** The text by which a replay recognizes the error. */
export function messageOf(thrown: unknown): string {
  return reportedText(textOf(thrown));
}

/** Whether a report with this message is about the thrown value. Reports up to 0.12.0 have a record's values as their message. */
export function isReportedAs(thrown: unknown, message: string): boolean {
  if (messageOf(thrown) === message) return true;
  if (!isThrownData(thrown)) return false;
  return message.startsWith("[object ") || reportedText(crashTextForLog(thrown)) === message;
}

function reportedText(text: string): string {
  return shortened(redactedStart(text), MESSAGE_LENGTH_MAX);
}

/** Returns null if the report is too long even without data, as for a machine with thousands of actors. */
export function makeReport(crash: Crash): CrashReport | null {
  const bare = withoutData(crash);
  const report = [withData(bare, crash), bare].find((each) => roomIn(each) >= 0);
  if (report === undefined) return null;
  const whole = { ...report, earlier: earlierOf(crash, roomIn(report)) };
  return roomIn(whole) >= 0 ? whole : report;
}

function roomIn(report: CrashReport): number {
  return REPORT_LENGTH_MAX - JSON.stringify(report).length;
}

function withoutData({ machine, name, runsAs, sender, maxIterations, cause, thrown }: Crash): CrashReport {
  const { before, thrownBy, atMs, eventMs } = cause;
  const history = Object.entries(before?.historyValue ?? {});
  const children = Object.entries<AnyActorRef | undefined>(before?.children ?? {});
  const omitted = markerOf("omitted", "too large");
  return {
    version: 1,
    machine: machine.id,
    name,
    runsAs,
    error: errorOf(thrown),
    thrownBy,
    atMs,
    ...(eventMs !== undefined && { eventMs }),
    sender,
    states: before && statesOf(before.value as StateValue),
    history: history.map(([id, states]) => [id, ...states.map((state) => state.id)]),
    children: children.map(([id, child]) => namesOf(id, child).map(redactSecrets)),
    maxIterations,
    context: omitted,
    event: omitted,
    earlier: null,
  };
}

function errorOf(thrown: unknown): CrashReport["error"] {
  const name = propertyOf(thrown, "name");
  const stack = propertyOf(thrown, "stack");
  return {
    ...(typeof name === "string" && { name: shortened(redactedStart(name), MESSAGE_LENGTH_MAX) }),
    message: messageOf(thrown),
    ...(typeof stack === "string" && { stack: shortened(redactedStart(stack), STACK_LENGTH_MAX) }),
  };
}

function statesOf(value: StateValue): string[] {
  return innermostStates(activeStates(value));
}

function namesOf(id: string, child: AnyActorRef | undefined): string[] {
  const systemId = child && systemIdOf(child);
  return typeof systemId === "string" ? [id, systemId] : [id];
}

function withData(report: CrashReport, crash: Crash): CrashReport {
  const { before } = crash.cause;
  const encoder = new DataEncoder(roomIn(report) * DATA_SHARE);
  if (before === null) return { ...report, context: null, event: encodeStart(encoder, crash) };
  const encodedEvent = encodeEvent(encoder, crash);
  return { ...report, event: encodedEvent, context: encodeContext(encoder, crash, before.context) };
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
