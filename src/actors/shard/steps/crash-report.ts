/**
 * Makes the crash report of a step that has paused its actor. No report is stored. The log gets it at the pause. For a
 * tool, the step is taken again on a copy of the actor, which needs a stored event: that of a timer or a message.
 *
 * There is a report only if the kind's own machine has thrown, or has not handled a child's error. A replay computes
 * nothing else, so it would pass for an `index` that throws or a snapshot that cannot be stored.
 */
import type { AnyEventObject } from "xstate";
import { ClearedJson } from "../../../base/logging/safe-fields.js";
import { makeReport } from "../../../statechart/crash/make-report.js";
import { messageChecks } from "../../kind/message-checks.js";
import type { ActorPause } from "../../kind/views.js";
import { type StepInput, toFailure } from "../../statechart/durable-actor.js";
import type { StepFailure } from "../../statechart/step-failure.js";
import type { ShardContext } from "../context.js";
import { decodeEvent, encodeEvent } from "../history/history-event.js";
import { decodeMessage, type Message, postTimeOf } from "../messages/messages.js";
import { activate } from "../residents/activation.js";
import type { ActorRecord } from "./record.js";

/** The field that the line `actor.paused` gets. */
export function loggedReport(
  context: ShardContext,
  paused: ActorRecord,
  failure: StepFailure | undefined,
): { readonly report?: ClearedJson } {
  const report = context.logCrashReports && failure !== undefined ? reportOf(context, paused, failure) : null;
  return report === null ? {} : { report: new ClearedJson(report) };
}

/** A page asks again and again, and a slow step would block the host each time. */
const reportsByPause = new WeakMap<object, string | null>();

/** Returns the JSON of the report. Null if the event is not stored, or its step no longer throws. It has no effects. */
export function reportOnDemand(context: ShardContext, record: ActorRecord): string | null {
  const { pause } = record;
  if (pause === null) return null;
  if (!reportsByPause.has(pause)) reportsByPause.set(pause, repeatStep(context, record));
  return reportsByPause.get(pause) ?? null;
}

function repeatStep(context: ShardContext, record: ActorRecord): string | null {
  const input = context.revealPayloads ? pausingInput(record) : null;
  if (input === null || record.pause === null) return null;
  try {
    activate(context, record).actor?.step(input, record.pause.atMs);
    return null;
  } catch (thrown) {
    return reportOf(context, record, toFailure(thrown));
  }
}

function pausingInput(record: ActorRecord): StepInput | null {
  const { pause, timers } = record;
  const message = pausingMessage(record);
  if (message !== null) return { type: "event", event: message.event, eventMs: postTimeOf(message) };
  const timer = pause?.cause === "timer" ? timers.find(({ serial }) => serial === pause.serial) : undefined;
  return timer === undefined ? null : { type: "timer", serial: timer.serial, eventMs: timer.dueAtMs };
}

function pausingMessage({ pause, parked: [first] }: ActorRecord): Message | null {
  return pause?.cause === "message" && first !== undefined ? decodeMessage(first) : null;
}

function reportOf(context: ShardContext, record: ActorRecord, { crash, thrown }: StepFailure): string | null {
  const { id, pause } = record;
  if (!context.revealPayloads || crash === undefined || pause === null || pause.cause === "snapshot") return null;
  const { name, machine, settings } = context.kind;
  const redacted = redactedEvent(context, id, pause.cause, crash.event);
  const report = makeReport({
    machine,
    name: `${name}/${id}`,
    runsAs: "actor",
    sender: senderOf(record, crash.event),
    maxIterations: settings.maxMicrosteps,
    input: undefined,
    systemId: settings.systemId,
    node: context.node,
    checks: messageChecks({ canEnqueue: true }),
    publicContext: null,
    // The step of an inner machine may have the same data as the event that `redact` has changed.
    cause: settings.history?.redact === undefined ? crash : { ...crash, inner: [] },
    redactedEvent: redacted,
    thrown,
    earlier: [],
  });
  return report && JSON.stringify(report);
}

/** A message may have led to another event, such as the error of a child. A post has no sender. */
function senderOf(record: ActorRecord, { type }: AnyEventObject): string {
  const message = pausingMessage(record);
  return message?.event.type === type && message.from.kind !== "" ? `${message.from.kind}/${message.from.id}` : "";
}

/** Returns what `history.redact` leaves of the event, or undefined if it removes nothing. */
function redactedEvent(
  { kind }: ShardContext,
  id: string,
  source: Exclude<ActorPause["cause"], "snapshot">,
  event: AnyEventObject,
): AnyEventObject | undefined {
  const redact = kind.settings.history?.redact;
  if (redact === undefined) return undefined;
  const left = encodeEvent(event, (copy) => redact(copy, { id, source }), Infinity);
  const whole = encodeEvent(event, undefined, Infinity);
  // `redact` sees only a part of a child's snapshot.
  const hasSeenAll = whole.omitted === null && !event.type.startsWith("xstate.snapshot.");
  return hasSeenAll && left.event === whole.event ? undefined : decodeEvent(left);
}
