/**
 * The sentences by which release 0.5.0 decides, and the only functions that may read them.
 *
 * Decisions use fields. Processes and records of 0.5.0 have only the text, so each function here is the fallback for a
 * missing field. The phrases are a format: keep writing them for as long as 0.5.0 may run beside this release.
 */
import type { StoredError } from "./stored-error.js";

/** In the explanation of an ended task. */
export const HANDLER_RUNS = "; its handler still runs at ";
/** In the reason with which a workflow step cancels its task. */
export const NO_WORKER = "its step is unrunnable: ";
export const WORKER_LOST = "its step has lost its worker: ";
/** The reasons of an attempt that was withdrawn. */
export const HALTED = "it was paused or cancelled while it waited for a worker";
export const NODE_STOPPED = "its node has stopped";
/** The message with which a failed node answers its calls. */
export const NODE_FAILED = "the node has failed";
/** Begins the stored message of a group of workstreams. */
export const MERGE_FAILED = "the files could not be merged";

/** The fallback for a task's `isHandlerRunning`. */
export function saysHandlerRuns(explanation: string): boolean {
  return explanation.includes(HANDLER_RUNS);
}

/** The fallback for `details.reason` of a stored `RequestRefusedError`. */
export function refusalReasonIn(message: string): string | undefined {
  return /\(([A-Z_]+)\)$/.exec(message)?.[1];
}

/** The fallback for the `failure` of a task that its step has cancelled. */
export function withdrawalIn(message: string): StoredError | undefined {
  const loss = message.split(WORKER_LOST)[1];
  if (loss !== undefined) return { code: "WORKER_LOST", message: loss };
  const obstacle = message.split(NO_WORKER)[1];
  if (obstacle === undefined) return undefined;
  return { code: obstacle === HALTED ? "STEP_HALTED" : "NO_WORKER", message: obstacle };
}

/** The fallback for `isWithdrawn` in a node's answer to a step. */
export function saysNodeStopped(reason: string): boolean {
  return reason === NODE_STOPPED;
}

/** The fallback for a group's `isMergeFailure`. */
export function saysMergeFailed(message: string): boolean {
  return message.startsWith(MERGE_FAILED);
}

/** A failed node of any release reports its crash by this message alone. The next node turns it into a `handlerCode`. */
export function saysNodeFailed(message: string): boolean {
  return message === NODE_FAILED;
}

/** The fallback for the `handlerCode` `UNKNOWN_SERVICE`. */
export function saysServiceUnknown(message: string, service: string): boolean {
  return message.includes(`this host has no ${service}`);
}

/** The fallback for `remedy.id`: the run that an explanation names last before its advice. */
export function runToRepairIn(explanation: string): string | undefined {
  const before = explanation.slice(0, Math.max(0, explanation.lastIndexOf("call retryUndo()")));
  return Array.from(before.matchAll(/\brun (\S+) is \w+, \d+ of \d+ steps/g)).at(-1)?.[1];
}

interface NamedWork {
  readonly type: string;
  readonly name: string;
  readonly id: string;
  readonly explanation?: string;
}

/** The fallback for an actor's `shortSummary`. */
export function summaryWithoutWork(summary: string, work: readonly NamedWork[]): string {
  return work.reduce(
    (text, { type, name, id, explanation }) =>
      text.replace(` The ${type} ${name}: ${explanation}.`, "").replace(` (${id})`, ""),
    summary,
  );
}
