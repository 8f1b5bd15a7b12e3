/** Checks the options of a task that are objects: retry, rate limit, debounce and replace. All throw InvalidOptionError. */
import type { Debounce, RateLimit, Replace, TaskWish } from "../../../machines/tasks/requests.js";
import type { RetryPolicy } from "../../../machines/workflows/retry.js";
import { InvalidOptionError } from "../../errors.js";
import { atLeast, duration, flag, known, list, positiveInteger, record } from "../../option-checks.js";
import { few, taskName } from "./task-names.js";

/** The delay after the nth failure is `min(maxDelayMs, initialDelayMs * exponentialBase ** (n - 1))`, less its jitter. */
export interface TaskRetry extends RetryPolicy {
  /** @default 3_600_000, or initialDelayMs if that is longer */
  readonly maxDelayMs?: number;
  /** The part of a delay that may be taken off, from 0 to 1, so that tasks that failed together spread out. @default 0 */
  readonly jitter?: number;
}

/** At most `max` handlers with this key start within any `perMs`. Retries count too. */
export interface TaskRateLimit extends Omit<RateLimit, "key"> {
  /** Tasks of any type share the limit of one key. @default the task's type */
  readonly key?: string;
}

const RETRY_FIELDS = ["maxAttempts", "initialDelayMs", "maxDelayMs", "exponentialBase", "jitter", "nonRetryable"];

/** The first two fields are stored under their older names, which every root understands. */
export function toRetryTerms(retry: TaskRetry): Partial<TaskWish> {
  known("retry", record("retry", retry), RETRY_FIELDS);
  const { maxAttempts, initialDelayMs, maxDelayMs, exponentialBase, jitter, nonRetryable } = retry;
  const shape = {
    ...(maxDelayMs !== undefined && { maxDelayMs: duration("retry.maxDelayMs", maxDelayMs, 0) }),
    ...(exponentialBase !== undefined && {
      exponentialBase: between("retry.exponentialBase", exponentialBase, 1, 100),
    }),
    ...(jitter !== undefined && { jitter: between("retry.jitter", jitter, 0, 1) }),
    ...(nonRetryable !== undefined && { nonRetryable: names("retry.nonRetryable", nonRetryable) }),
  };
  const terms = {
    ...(maxAttempts !== undefined && { attemptsMax: positiveInteger("retry.maxAttempts", maxAttempts) }),
    ...(initialDelayMs !== undefined && { backoffMs: duration("retry.initialDelayMs", initialDelayMs, 0) }),
    ...(Object.keys(shape).length > 0 && { retry: shape }),
  };
  if (maxDelayMs !== undefined) atLeast("retry.maxDelayMs", maxDelayMs, "retry.initialDelayMs", initialDelayMs ?? 0);
  return terms;
}

export function toRateLimit(rateLimit: TaskRateLimit, type: string): RateLimit {
  known("rateLimit", record("rateLimit", rateLimit), ["key", "max", "perMs"]);
  const { key = type, max, perMs } = rateLimit;
  return {
    key: taskName("rateLimit.key", key),
    max: positiveInteger("rateLimit.max", max),
    perMs: duration("rateLimit.perMs", perMs),
  };
}

export function toDebounce(option: string, debounce: Debounce): Debounce {
  known(option, record(option, debounce), ["key", "delayMs", "maxDelayMs"]);
  const checked = {
    key: taskName(`${option}.key`, debounce.key),
    delayMs: duration(`${option}.delayMs`, debounce.delayMs),
  };
  const { maxDelayMs } = debounce;
  if (maxDelayMs === undefined) return checked;
  atLeast(`${option}.maxDelayMs`, duration(`${option}.maxDelayMs`, maxDelayMs), `${option}.delayMs`, checked.delayMs);
  return { ...checked, maxDelayMs };
}

export function toReplace(option: string, replace: Replace): Replace {
  known(option, record(option, replace), ["key", "cancelsRunning"]);
  const { key, cancelsRunning = false } = replace;
  return { key: taskName(`${option}.key`, key), cancelsRunning: flag(`${option}.cancelsRunning`, cancelsRunning) };
}

function between(option: string, value: number, min: number, max: number): number {
  if (typeof value === "number" && value >= min && value <= max) return value;
  throw new InvalidOptionError(option, value, `a number from ${min} to ${max}`);
}

function names(option: string, given: readonly string[]): readonly string[] {
  return few(option, list(option, given)).map((name, index) => taskName(`${option}[${index}]`, name));
}
