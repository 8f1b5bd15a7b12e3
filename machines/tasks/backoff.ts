/** Whether a failed task is retried, and after how long. */
import { exponentialDelayMs } from "../state/exponential-delay.js";
import type { TaskError } from "./reading/descriptions.js";
import type { Stand, Task } from "./rows.js";

const DELAY_MAX_MS = 3_600_000;
const GOLDEN_RATIO = 0.618_033_988_749_895;

export function isRetryable({ retry }: Task, { name, code }: TaskError): boolean {
  return retry?.nonRetryable?.some((each) => each === name || each === code) !== true;
}

/** Milliseconds from a failure to the next attempt. `attempts` includes the failed one. */
export function backoffOf({ backoffMs, retry }: Task, { attempts, token }: Stand, error?: TaskError): number {
  if (error?.retryAfterMs !== undefined) return error.retryAfterMs;
  const { maxDelayMs = Math.max(backoffMs, DELAY_MAX_MS), exponentialBase = 2, jitter = 0 } = retry ?? {};
  const delayMs = exponentialDelayMs(backoffMs, maxDelayMs, attempts - 1, exponentialBase);
  // The machine has no randomness. Multiples of the golden ratio spread consecutive tokens evenly over [0, 1).
  const spread = (((token ?? 0) % 2 ** 24) * GOLDEN_RATIO) % 1;
  return Math.ceil(delayMs * (1 - jitter * spread));
}
