/** A step cancels a task that cannot or must not start. The task's end records why, also for the next orchestrator. */
import { NO_WORKER, withdrawalIn, WORKER_LOST } from "../../../machines/state/legacy-wording.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import type { AttemptOutcome } from "../../../machines/workflows/attempts.js";
import type { TaskFailedError } from "../../base/errors.js";
import { shortened } from "../../base/mishaps.js";
import { withdrawTask } from "../../tasks/tasks.js";
import type { Endpoint } from "../../tree/node/node.js";

interface Withdrawal {
  /** `WORKER_LOST` counts as an interruption, or a step that kills its only worker would do so for ever. */
  readonly code: "NO_WORKER" | "WORKER_LOST" | "STEP_HALTED";
  readonly message: string;
}

/** Cancels the task if it is still in `ifState`. Never rejects. */
export async function withdraw(
  node: Endpoint,
  id: string,
  { code, message }: Withdrawal,
  ifState: TaskState = "waiting",
): Promise<void> {
  const reason = (code === "WORKER_LOST" ? WORKER_LOST : NO_WORKER) + message;
  await withdrawTask(node, { id, reason, ifState, failure: { code, message: shortened(message) } }).catch(() => {});
}

/** Returns the outcome of an attempt whose task `withdraw` has cancelled, or undefined for any other end. */
export function withdrawnOutcome(error: TaskFailedError): AttemptOutcome | undefined {
  const failure = error.state === "cancelled" ? (error.failure ?? withdrawalIn(error.message)) : undefined;
  if (failure === undefined) return undefined;
  if (failure.code === "WORKER_LOST") return { status: "lost", reason: failure.message };
  return { status: "unrunnable", reason: failure.message, isWithdrawn: failure.code === "STEP_HALTED" };
}
