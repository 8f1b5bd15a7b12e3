/** What follows a failed timer, message or invocation: a retry with backoff, and after the last attempt a pause. */
import { handoffOf, retryOf, withRetry } from "../../../../machines/actors/progress.js";
import { ADVICE } from "../../../../machines/state/remedies.js";
import type { StoredError } from "../../../../machines/state/stored-error.js";
import { SNOOZED } from "../../../../machines/state/handler-outcome.js";
import { isSnooze } from "../../../tasks/worker/snooze.js";
import { isThrownData, shortened, toError } from "../../../base/mishaps.js";
import {
  reportsCancellation,
  retryHintsOf,
  toStoredError,
  withDataInMessages,
} from "../../../statechart/stored-error.js";
import type { StepFailure } from "../../statechart/step-failure.js";
import { type ShardContext, wholeNowMs } from "../context.js";
import { loggedReport } from "./crash-report.js";
import { nextAttempt } from "./next-attempt.js";
import type { ActorRecord } from "./record.js";
import type { Cause } from "./steps.js";

export interface Failing {
  readonly cause: "timer" | "message" | "invocation";
  readonly serial: number;
  /** The event's type, or the invocation's name. */
  readonly name: string;
  /** What the machine was given. For an invocation that has failed by itself, that is its error event. */
  readonly step: Cause;
}

/** Each retry is stored with the actor, so it keeps only the beginning of the error. */
const RETRY_MESSAGE_LENGTH_MAX = 200;

/** Returns the record with the failure counted, and paused if no attempt is left. */
export function afterFailure(
  context: ShardContext,
  record: ActorRecord,
  failing: Failing,
  failure: StepFailure,
): ActorRecord {
  const { cause, serial } = failing;
  const { settings } = context.kind;
  const isHandoff = handoffOf(record, serial) !== undefined;
  const isHandler = cause === "invocation" && !isHandoff;
  // The retry of a hand-off only reads its outcome again, so it cannot restart cancelled work.
  const isOnlyRead = isHandoff && reportsCancellation(failure.thrown);
  const stored = errorOf(failure);
  const snoozed = isHandler && isInvocationError(failing) && isSnooze(failure.thrown) && { code: SNOOZED };
  const hinted = { name: "", message: stored.message, ...snoozed, ...(!isOnlyRead && retryHintsOf(failure.thrown)) };
  const isUnstorable = isHandler && isResult(failing) && ["tooLarge", "notStorable"].includes(failure.problem);
  const { failures, delayMs, message } = nextAttempt(
    { type: isUnstorable ? "unstorable" : "threw", error: hinted },
    {
      policy: settings.retry,
      countsSnoozes: settings.isRetryGiven === true,
      failures: retryOf(record, serial)?.failures ?? 0,
      random: context.random(),
    },
  );
  const error = { ...stored, message };
  const atMs = wholeNowMs(context);
  const brief = {
    ...(error.name !== undefined && { name: error.name }),
    message: shortened(error.message, RETRY_MESSAGE_LENGTH_MAX),
  };
  const retry = { serial, failures, retryAtMs: atMs + Math.max(1, delayMs ?? 0), error: brief, isStarted: false };
  // The time that a deploy has taken from the first attempt is missing for the later ones too.
  const hold = retryOf(record, serial)?.hold;
  const retries = withRetry(record, { ...retry, ...(hold && { hold }) });
  if (delayMs !== null) return { ...record, retries };
  const reason = shortened(
    `${describe(failing)} failed ${failures === 1 ? "once" : `${failures} times`}: ${error.message}`,
  );
  return { ...record, retries, pause: { cause, serial, reason, atMs, error } };
}

/** Keeps details only of thrown data, whose message says nothing else. They are bounded JSON, so the row can be encoded. */
function errorOf(failure: StepFailure): StoredError {
  if (failure.problem !== "threw") return { message: shortened(failure.message) };
  const { name, message, code, stack, details } = toStoredError(failure.thrown);
  const fields = Object.entries({ name, code, stack }).flatMap(([key, text]) =>
    text === undefined ? [] : [[key, shortened(text)] as const],
  );
  const data = isThrownData(failure.thrown) && details !== undefined && { details };
  return { ...Object.fromEntries(fields), message: shortened(message), ...data };
}

function describe(failing: Failing): string {
  const { cause, name } = failing;
  const what = `the ${cause} ${shortened(name, 100)}`;
  if (cause !== "invocation" || isInvocationError(failing)) return what;
  return `the step for ${isResult(failing) ? "the result" : "an event"} of ${what}`;
}

function isResult({ step }: Failing): boolean {
  return step.event.type.startsWith("xstate.done.");
}

function isInvocationError({ step }: Failing): boolean {
  return step.event.type.startsWith("xstate.error.");
}

/** An invocation that has failed by itself has a failed span already. */
export function traceFailure({ tracing }: ShardContext, id: string, failing: Failing, failure: StepFailure): void {
  if (!isInvocationError(failing)) tracing?.failedStep(id, failing.step, failure.thrown ?? failure);
}

export function reportFailure(context: ShardContext, id: string, failing: Failing, failure: StepFailure): void {
  const err = loggedErrorOf(failure);
  const text = `${describe(failing)} failed, and will be retried`;
  context.logger.warn({ event: "actor.retrying", kind: context.kind.name, id, err }, text);
  context.observer.count?.("retry");
}

function loggedErrorOf(failure: StepFailure): Error {
  if (failure.problem !== "threw") return failure;
  const { thrown } = failure;
  return isThrownData(thrown) ? new Error(withDataInMessages(toStoredError(thrown)).message) : toError(thrown);
}

/** Returns why an actor is paused, and the remedy. */
export function describePause(record: ActorRecord): string {
  const handoff = handoffOf(record, record.pause?.serial ?? 0);
  const retry = handoff === undefined ? "" : `retry the ${handoff.type} ${handoff.id} if it has failed, `;
  return `${record.pause?.reason}; fix the cause, ${retry}${ADVICE.resume}`;
}

export function reportPause(context: ShardContext, record: ActorRecord, failure?: StepFailure): void {
  const { kind, logger, observer } = context;
  const { id, pause } = record;
  const text = `actor ${kind.name} ${JSON.stringify(shortened(id, 80))} is paused: ${describePause(record)}`;
  const error = failure && { err: loggedErrorOf(failure) };
  const report = loggedReport(context, record, failure);
  logger.error({ event: "actor.paused", kind: kind.name, id, cause: pause?.cause, ...error, ...report }, text);
  observer.count?.("pause");
  observer.incident?.(text);
}
