/** Runs an attempt as a child workflow: ensures that the child exists, then waits for its end. */
import { stepError } from "../../../machines/workflows/advance.js";
import type { AttemptOutcome } from "../../../machines/workflows/attempts.js";
import { undoOutcome, withChildUndo } from "../../../machines/workflows/children.js";
import { isDueToCancellation } from "../../../machines/workflows/retry.js";
import type { WorkflowState } from "../../../machines/workflows/views.js";
import { sleep } from "../../base/async/sleep.js";
import { ExecutionError } from "../../base/errors.js";
import { codeOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import { shortText } from "../definition/json.js";
import type { Attempt } from "./attempt.js";
import { completed, failedForGood } from "./executor.js";
import { notDelivered } from "./remote.js";
import { pauseAfterMs } from "./waiting.js";

export interface Children {
  /** Does nothing if the child exists. */
  startChild(attempt: Attempt): Promise<unknown>;
  cancelChild(id: string, mode: "graceful"): Promise<unknown>;
  ended(id: string, wait: { readonly signal: AbortSignal }): Promise<WorkflowState>;
}

const PASSING: ReadonlySet<string> = new Set(["STATE_UNAVAILABLE", "LEASE_LOST", "NODE_ENDED", "WRONG_STATE"]);

export async function runAsChild(node: Endpoint, attempt: Attempt, children: Children): Promise<AttemptOutcome> {
  const { signal } = attempt;
  for (let failures = 1; ; failures += 1) {
    try {
      signal.throwIfAborted();
      await (attempt.creation = children.startChild(attempt));
      return outcomeOf(attempt, await waitForChild(attempt, children));
    } catch (error) {
      attempt.isAwaitingChild = false;
      // The child may exist: only this attempt leads to it.
      if (signal.aborted || !PASSING.has(codeOf(error))) return notDelivered(attempt, error);
      await sleep(node.clock, pauseAfterMs(failures), signal);
    }
  }
}

function outcomeOf(attempt: Attempt, state: WorkflowState): AttemptOutcome {
  return attempt.order.action === "undo" ? undoOutcome(state) : withChildUndo(endOf(attempt, state), state);
}

function endOf(attempt: Attempt, state: WorkflowState): AttemptOutcome {
  if (state.status === "cancelled" && attempt.isCancelling)
    return { status: "unrunnable", reason: "its child workflow was cancelled with it" };
  if (state.status === "completed") return completed(attempt.assignment.stepId, state.output, attempt.valueBytesMax);
  const message = shortText(new ExecutionError(state).message);
  if (state.status === "cancelled") return failedForGood("CHILD_CANCELLED", message);
  const cause = state.steps[state.failed[0] ?? ""]?.error;
  const error = { ...stepError("CHILD_FAILED", message), ...(cause && { cause }) };
  return { status: "failed", error: hasCancelledWork(state) ? { ...error, isFinal: true } : error };
}

/** A retry starts a new child, which would run every step again. */
function hasCancelledWork({ steps }: WorkflowState): boolean {
  return Object.values(steps).some(({ status, error }) => status === "cancelled" || isDueToCancellation(error));
}

/** Passes a graceful cancellation on: the child would keep starting steps, or wait for a signal for ever. */
function waitForChild(attempt: Attempt, children: Children): Promise<WorkflowState> {
  return new Promise((resolve, reject) => {
    children.ended(attempt.id, { signal: attempt.signal }).then(resolve, reject);
    attempt.isAwaitingChild = true;
    attempt.onHalted = () => {
      if (!attempt.isCancelling) return;
      attempt.onHalted = null;
      attempt.isAwaitingChild = false;
      children.cancelChild(attempt.id, "graceful").then(() => (attempt.isAwaitingChild = true), reject);
    };
    attempt.onHalted();
  });
}
