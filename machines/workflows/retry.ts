/** Whether and when a step that failed is tried again. Jitter as in M. Brooker, "Exponential Backoff And Jitter", 2015. */
import { exponentialDelayMs } from "../state/exponential-delay.js";
import type { StoredError } from "../state/stored-error.js";

/**
 * The delay after the nth failure is `min(maxDelayMs, initialDelayMs * exponentialBase ** (n - 1))`, less its jitter.
 * An error's `retryAfterMs` overrides it. Tasks have other defaults for `maxDelayMs` and `jitter`: see `TaskRetry`.
 */
export interface RetryPolicy {
  /** How many attempts are made, including the first. An attempt whose process ended does not count. @default 3 */
  readonly maxAttempts?: number;
  /** The delay after the first failure. @default 1_000 */
  readonly initialDelayMs?: number;
  /** The longest computed delay. @default 60_000, or initialDelayMs if that is longer */
  readonly maxDelayMs?: number;
  /** The delay's growth factor for each further failure. @default 2 */
  readonly exponentialBase?: number;
  /** The part of a delay that may be taken off at random, 0 to 1. @default 0.2 */
  readonly jitter?: number;
  /** Names and codes of errors after which there is no further attempt. @default [] */
  readonly nonRetryable?: readonly string[];
}

/** What is kept of the error that failed a step's attempt. */
export interface StepError extends StoredError {
  readonly name: string;
  /** No further attempt is to follow. */
  readonly isFinal?: boolean;
  /** The next attempt follows after so long, whatever the policy's delays are. */
  readonly retryAfterMs?: number;
}

/** Creates an error that the orchestrator raises itself, not an executor. */
export function stepError(code: string, message: string): StepError {
  return { name: "ExecutionError", code, message };
}

/** The codes of errors that report the end of other work. Such an error is final only if that work was cancelled. */
const AWAITED_WORK_CODES: ReadonlySet<string | undefined> = new Set([
  "TASK_FAILED",
  "WORKFLOW_FAILED",
  "CHILD_FAILED",
  "CHILD_CANCELLED",
]);

/** Whether a step failed because a task or a run that it waited for was cancelled, at any depth. */
export function isDueToCancellation(error: StepError | undefined): boolean {
  return error?.isFinal === true && AWAITED_WORK_CODES.has(error.code);
}

export interface Failed {
  readonly error: StepError;
  /** This one included. */
  readonly failures: number;
  /** In [0, 1). */
  readonly random: number;
}

/** Null if no attempt follows. */
export function retryDelayMs(policy: RetryPolicy | undefined, { error, failures, random }: Failed): number | null {
  if (policy === undefined || error.isFinal === true) return null;
  const { maxAttempts = 3, initialDelayMs = 1_000, exponentialBase = 2, jitter = 0.2, nonRetryable = [] } = policy;
  if (failures >= maxAttempts || nonRetryable.some((each) => each === error.name || each === error.code)) return null;
  const { maxDelayMs = Math.max(60_000, initialDelayMs) } = policy;
  const delayMs = exponentialDelayMs(initialDelayMs, maxDelayMs, failures - 1, exponentialBase);
  return Math.ceil(error.retryAfterMs ?? delayMs * (1 - jitter * random));
}
