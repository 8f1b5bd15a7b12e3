/** A step cancels a task that cannot or must not start. The task's end records why, also for the next orchestrator. */
import type { TaskState } from "../../../machines/tasks/task.js";
import type { AttemptOutcome } from "../../../machines/workflows/attempts.js";
import type { TaskFailedError } from "../../base/errors.js";
import { shortened } from "../../base/mishaps.js";
import { withdrawTask } from "../../tasks/tasks.js";
import type { Endpoint } from "../../node-api/node.js";

/** The stored ends of release 0.5.0 have only these phrases, so `withdrawalIn` needs them unchanged. */
const NO_WORKER = "its step is unrunnable: ";
const WORKER_LOST = "its step has lost its worker: ";
export const HALTED = "it was paused or cancelled while it waited for a worker";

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

/** Reads the cause from the message of a task that release 0.5.0 has stored as cancelled, without a `failure`. */
function withdrawalIn(message: string): Withdrawal | undefined {
  const loss = message.split(WORKER_LOST)[1];
  if (loss !== undefined) return { code: "WORKER_LOST", message: loss };
  const obstacle = message.split(NO_WORKER)[1];
  if (obstacle === undefined) return undefined;
  return { code: obstacle === HALTED ? "STEP_HALTED" : "NO_WORKER", message: obstacle };
}
