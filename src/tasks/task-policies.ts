/** Checks the options of a task that are objects: retry, limits, debounce and replace. All throw InvalidOptionError. */
import type { Debounce, RateLimit, Replace, TaskLimit, TaskWish } from "../../machines/tasks/requests.js";
import { isRate } from "../../machines/tasks/rows.js";
import type { RetryPolicy } from "../../machines/workflows/retry.js";
import { InvalidOptionError } from "../base/errors.js";
import { atLeast, duration, flag, known, list, positiveInteger, record } from "../base/option-checks.js";
import { few, limitKey, taskName } from "./task-names.js";

/** The delay after the nth failure is `min(maxDelayMs, initialDelayMs * exponentialBase ** (n - 1))`, less its jitter. */
export interface TaskRetry extends RetryPolicy {
  /** The longest delay between two attempts. @default 3_600_000, or initialDelayMs if that is longer */
  readonly maxDelayMs?: number;
  /** The part of a delay that may be taken off, from 0 to 1, so that tasks that failed together spread out. @default 0 */
  readonly jitter?: number;
}

/** At most `max` handlers with this key start within any `perMs`. Retries count too. */
export interface TaskRateLimit extends Omit<RateLimit, "key"> {
  /** Tasks of any type share the limit of one key. @default the task's type */
  readonly key?: string;
}

const LIMITS_MAX = 8;
const RETRY_FIELDS = [
  "maxAttempts",
  "initialDelayMs",
  "maxDelayMs",
  "exponentialBase",
  "jitter",
  "nonRetryable",
] as const;

/** The first two fields are stored as terms of their own, `attemptsMax` and `backoffMs`. */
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
    key: limitKey("rateLimit.key", key),
    max: positiveInteger("rateLimit.max", max),
    perMs: duration("rateLimit.perMs", perMs),
  };
}

type Limit = TaskLimit | RateLimit;

export function toLimits(option: string, limits: readonly Limit[]): readonly Limit[] {
  if (list(option, limits).length > LIMITS_MAX)
    throw new InvalidOptionError(option, limits, `at most ${LIMITS_MAX} limits`);
  return Array.from(limits, (limit, index) => {
    const name = `${option}[${index}]`;
    known(name, record(name, limit), ["key", "max", "perMs"]);
    const { key, max, perMs }: TaskLimit & Partial<RateLimit> = limit;
    const checked = { key: limitKey(`${name}.key`, key), max: positiveInteger(`${name}.max`, max) };
    return perMs === undefined ? checked : { ...checked, perMs: duration(`${name}.perMs`, perMs) };
  });
}

/**
 * Moves `limit` and `rateLimit` into `limits`, unless that is empty. A task keeps the limits that it has passed while it
 * waits for the next, so within each kind the tightest goes first: a tenant at its limit then holds none of the total.
 */
export function withMergedLimits({ limits, ...wish }: TaskWish): TaskWish {
  if (!limits?.length) return wish;
  const { limit, rateLimit, ...rest } = wish;
  const all = [...limits, limit ?? [], rateLimit ?? []].flat();
  const rates = all.filter(isRate).toSorted((one, other) => one.max / one.perMs - other.max / other.perMs);
  const permits = all.filter((each) => !isRate(each)).toSorted((one, other) => one.max - other.max);
  if ([rates, permits].some((kind) => new Set(kind.map(({ key }) => key)).size < kind.length))
    throw new InvalidOptionError("limits", all, "limits of which no two have the same kind and key");
  return { ...rest, limits: all.map((each) => (isRate(each) ? rates : permits).shift() as Limit) };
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
