/** Attempts that run elsewhere: at a node, at a worker, as a child workflow. Whatever goes wrong becomes an outcome. */
import { isSameData } from "../../../machines/state/plain-data.js";
import { stepError } from "../../../machines/workflows/advance.js";
import type { AttemptOutcome } from "../../../machines/workflows/attempts.js";
import type { WorkflowState } from "../../../machines/workflows/views.js";
import { CommandError, ExecutionError, TaskFailedError } from "../../errors.js";
import { codeOf, propertyOf, textOf } from "../../mishaps.js";
import type { Endpoint } from "../../node/node.js";
import type { Meta } from "../../protocol/messages.js";
import { fitsTask } from "../../services/tasks/task-options.js";
import { tasks } from "../../services/tasks/tasks.js";
import { shortText } from "../definition/json.js";
import { stepsContract, taskTypeOf } from "./agents.js";
import type { Attempt } from "./attempt.js";
import { completed, failedForGood, toStepError } from "./executor.js";
import { pauseAfterMs } from "./waiting.js";
import { sleep } from "../../async/sleep.js";

/** A call has a deadline; the step's own timeouts end it by its signal. */
const CALL_MS = 2_000_000_000;
/** How often the board is asked how far a task is. */
const PROGRESS_MS = 1_000;

/** How long a task may be without any able worker until its step is unrunnable: a restart takes less. */
const DESERTED_MS = 10_000;
/** Nobody is there to take it, so far. */
const ABSENT: ReadonlySet<string> = new Set([
  "UNKNOWN_COMMAND",
  "UNKNOWN_CHILD",
  "UNAVAILABLE",
  "NOT_READY",
  "DRAINING",
  "OVERLOADED",
  "CONTRACT_MISMATCH",
  "NOT_HOSTED",
  "WRONG_STATE",
  "NODE_ENDED",
]);

export async function runAtNode(node: Endpoint, attempt: Attempt, meta: Meta | null): Promise<AttemptOutcome> {
  const onProgress = (value: unknown): void => report(attempt, value);
  const options = {
    timeoutMs: CALL_MS,
    signal: attempt.signal,
    onOverload: "wait",
    onProgress,
    ...(meta !== null && { meta }),
  } as const;
  try {
    return readAnswer(
      attempt,
      await node.call(attempt.assignment.step.node ?? "", stepsContract.run, attempt.handoff, options),
    );
  } catch (error) {
    const isLost = error instanceof CommandError && error.status !== "notStarted" && error.status !== "failed";
    return isLost ? { status: "lost", reason: error.message } : notDelivered(attempt, error);
  }
}

export async function runAsTask(node: Endpoint, attempt: Attempt, meta: Meta | null): Promise<AttemptOutcome> {
  const {
    id,
    assignment: { step },
  } = attempt;
  const priority = Math.min(9, Math.max(0, Math.round(step.priority ?? 0)));
  const watching = new AbortController();
  try {
    const wish = {
      id,
      type: taskTypeOf(step.type ?? step.id),
      input: attempt.handoff,
      needs: step.needs ?? [],
      priority,
      attempts: 1,
      ...(meta !== null && fitsTask(meta) && { meta }),
    };
    const { obstacle, result } = await (attempt.creation = tasks(node).create(wish));
    if (obstacle !== null) await withdraw(node, id, NO_WORKER + obstacle);
    void followTask(node, attempt, watching.signal);
    return readAnswer(attempt, await result);
  } catch (error) {
    return error instanceof TaskFailedError ? taskFailed(error) : notDelivered(attempt, error);
  } finally {
    watching.abort();
  }
}

/** In the reason of a cancellation, where the next orchestrator finds it, too. */
const NO_WORKER = "its step is unrunnable: ";
/** It counts as an interruption, or a step that kills its only worker would do so for ever. */
const WORKER_LOST = "its step has lost its worker: ";

async function withdraw(node: Endpoint, id: string, reason: string): Promise<void> {
  await tasks(node)
    .cancel(id, reason)
    .catch(() => {});
}

function taskFailed(error: TaskFailedError): AttemptOutcome {
  const why = error.state === "cancelled" ? error.message : "";
  const [reason, loss] = [why.split(NO_WORKER)[1], why.split(WORKER_LOST)[1]];
  if (loss !== undefined) return { status: "lost", reason: loss };
  return reason === undefined ? { status: "failed", error: toStepError(error) } : { status: "unrunnable", reason };
}

async function followTask(node: Endpoint, attempt: Attempt, signal: AbortSignal): Promise<void> {
  for (let last: unknown, desertedMs = 0; ;) {
    await sleep(node.clock, PROGRESS_MS, signal);
    if (signal.aborted || attempt.isOver) return;
    const task = await tasks(node)
      .explain(attempt.id)
      .catch(() => null);
    if (task === null) continue;
    if (!isSameData(last, task.progress)) report(attempt, (last = task.progress));
    desertedMs = task.obstacle === null ? 0 : desertedMs + PROGRESS_MS;
    // Only attempts that have begun may finish after a cancellation.
    if (desertedMs >= DESERTED_MS || (attempt.isCancelling && task.state === "waiting"))
      await withdraw(node, task.id, (task.interruptions > 0 ? WORKER_LOST : NO_WORKER) + task.explanation);
  }
}

export interface Children {
  /** Does nothing if it is there. */
  startChild(attempt: Attempt): Promise<unknown>;
  cancelChild(id: string, mode: "graceful"): Promise<unknown>;
  ended(id: string, options: { readonly signal: AbortSignal }): Promise<WorkflowState>;
}

export async function runAsChild(node: Endpoint, attempt: Attempt, children: Children): Promise<AttemptOutcome> {
  const { signal } = attempt;
  for (let failures = 1; ; failures += 1) {
    try {
      signal.throwIfAborted();
      await (attempt.creation = children.startChild(attempt));
      const state = await childEnded(attempt, children);
      if (state.status === "cancelled" && attempt.isCancelling)
        return { status: "unrunnable", reason: "its child workflow was cancelled with it" };
      if (state.status === "completed")
        return completed(attempt.assignment.stepId, state.output, attempt.valueBytesMax);
      const message = shortText(new ExecutionError(state).message);
      return state.status === "cancelled"
        ? failedForGood("CHILD_CANCELLED", message)
        : { status: "failed", error: stepError("CHILD_FAILED", message) };
    } catch (error) {
      // The child may be there: only this attempt leads to it.
      if (signal.aborted || !PASSING.has(codeOf(error))) return notDelivered(attempt, error);
      await sleep(node.clock, pauseAfterMs(failures), signal);
    }
  }
}

/** A graceful cancellation is passed on: the child would go on starting steps, or wait for a signal for ever. */
function childEnded(attempt: Attempt, children: Children): Promise<WorkflowState> {
  return new Promise((resolve, reject) => {
    children.ended(attempt.id, { signal: attempt.signal }).then(resolve, reject);
    attempt.onCancelling = () => {
      attempt.onCancelling = null;
      children.cancelChild(attempt.id, "graceful").catch(reject);
    };
    if (attempt.isCancelling) attempt.onCancelling();
  });
}

const PASSING: ReadonlySet<string> = new Set(["STATE_UNAVAILABLE", "LEASE_LOST", "NODE_ENDED", "WRONG_STATE"]);

function notDelivered({ assignment }: Attempt, error: unknown): AttemptOutcome {
  const [code, reason] = [codeOf(error), shortText(textOf(error))];
  if (propertyOf(error, "reason") === "UNKNOWN_TASK" || code === "LEASE_LOST") return { status: "lost", reason };
  const isAbsent = ABSENT.has(code) || propertyOf(error, "reason") === "TOO_MANY_TASKS";
  const isNotBegun = code === "EXECUTOR_LOST" || code === "CANCELLED";
  if (isAbsent || isNotBegun) return { status: "unrunnable", reason };
  return failedForGood(code || "NOT_DELIVERED", `step ${assignment.stepId}: ${reason}`);
}

/** Whoever answers need not be of this package. */
function readAnswer({ assignment: { stepId }, valueBytesMax }: Attempt, answer: unknown): AttemptOutcome {
  const status = propertyOf(answer, "status");
  if (status === "completed") return completed(stepId, propertyOf(answer, "result"), valueBytesMax);
  if (status === "failed") return { status, error: toStepError(propertyOf(answer, "error")) };
  if (status === "skipped" || status === "unrunnable" || status === "lost")
    return { status, reason: shortText(textOf(propertyOf(answer, "reason"))) };
  return failedForGood(
    "INVALID_RESULT",
    `step ${stepId}: the answer must be an outcome such as { status: "completed", result }`,
  );
}

function report(attempt: Attempt, value: unknown): void {
  const checked = completed("", value, attempt.valueBytesMax);
  if (checked.status === "completed") attempt.progress(checked.result);
}
