/** Logs an attempt that has failed or was interrupted, at the worker that ran it. */
import type { StoredError } from "../../../machines/state/stored-error.js";
import type { Assignment } from "../../../machines/tasks/requests.js";
import { KEPT_TEXT } from "../../base/logging/kept-text.js";
import { toError } from "../../base/mishaps.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";
import { withDataInMessages } from "../../statechart/stored-error.js";

/** The failure of an awaited task is a warning. Its actor or run logs an error if it does not handle the failure. */
export function logFailure(node: Endpoint, assignment: Assignment, thrown: unknown, stored: StoredError): void {
  const { message } = withDataInMessages(stored);
  const { id, type, attempt, worker, actor } = assignment;
  const err = toError(thrown) === thrown ? thrown : new Error(message);
  const logger = coreOf(node)?.log;
  const lead = `attempt ${attempt} of task ${id} (${type}) failed: `;
  const about = { path: node.path, task: id, type, attempt, worker, ...(actor && { actor }) };
  const fields = { ...about, err, [KEPT_TEXT]: lead + stored.message };
  const text = lead + message;
  if (assignment.isAwaited === true) logger?.warn({ event: "task.failed", ...fields }, text);
  else logger?.error({ event: "task.failed", ...fields }, text);
}

/** Such an attempt counts nowhere, so a handler that blocks its process every time would repeat unnoticed. */
export function logInterruption(node: Endpoint, assignment: Assignment, thrown: unknown): void {
  const { id, type, attempt, worker, actor } = assignment;
  const fields = { path: node.path, task: id, type, attempt, worker, ...(actor && { actor }), err: toError(thrown) };
  coreOf(node)?.log.warn(
    { event: "task.interrupted", ...fields },
    `task ${id} (${type}) ended after its lease, so it runs again and uses no attempt: unless the storage or the network was down, keep the handler from blocking the event loop`,
  );
}

/** For a copy whose result does not count: its handler has outlasted the wait, or may have given up. */
export function logDroppedResult(node: Endpoint, { id, type, attempt, worker }: Assignment): void {
  coreOf(node)?.log.warn(
    { event: "tasks.linkResultDropped", path: node.path, task: id, type, attempt, worker },
    `linked task ${id} (${type}) returned after its signal had aborted, so its result is dropped: check whether it took effect, and let a handler that gives up throw`,
  );
}
