/**
 * Rejects values of the wrong type in a confined child's requests to the task queue. The queue relies on each client to
 * check them, and stores them as they come. One that it cannot compute with fails every later decision that meets it.
 */
import type { Refusal } from "../state/log-machine.js";
import type { LinkRequest } from "../tasks/links/requests.js";
import type { TaskWish } from "../tasks/requests.js";
import { forbidden, type Scope } from "./grant.js";

type Check = (value: unknown) => boolean;

/** A check for each field. A field that is not named is not checked. */
export type Shape = Readonly<Record<string, Check>>;

/** The end of the year 2199, as a client has it. No duration is longer. */
const MS_MAX = 7_258_118_400_000;

const isText: Check = (value) => typeof value === "string";
const isFlag: Check = (value) => typeof value === "boolean";
const isNumber: Check = (value) => Number.isFinite(value);
const isLabel = anyOf(isText, isFlag, isNumber);
const isMs = between(0, MS_MAX);
const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 1;

const isRange = fields({ min: optional(isNumber), max: optional(isNumber), not: optional(isLabel) });
const isNeeds = mapOf(anyOf(isLabel, listOf(isLabel), isRange));
const isLimit = fields({ key: isText, max: isCount, perMs: optional(between(1, MS_MAX)) });
const isRetry = fields({
  maxDelayMs: optional(isMs),
  exponentialBase: optional(between(1, 100)),
  jitter: optional(between(0, 1)),
  nonRetryable: optional(listOf(isText)),
});

/** Has every term that a creator may give, so a new one does not compile without a check. */
export const TASK_SHAPE: Shape = {
  id: isText,
  type: isText,
  input: () => true, // `refuseUndecodable` checks it
  meta: nullable(mapOf(isText)),
  needs: optional(isNeeds),
  prefers: optional(isNeeds),
  cost: optional(isCount),
  priority: optional((value) => Number.isInteger(value) && between(0, 9)(value)),
  delayMs: optional(isMs),
  runAtMs: optional(isMs),
  waitMs: nullable(isMs),
  runMs: nullable(isMs),
  attemptsMax: optional(isCount),
  backoffMs: optional(isMs),
  worker: nullable(isText),
  idempotencyKey: nullable(isText),
  fairKey: nullable(isText),
  ifUnrunnable: optional(isText),
  limit: nullable(isLimit),
  rateLimit: nullable((value) => isLimit(value) && fields({ perMs: isMs })(value)),
  limits: nullable(listOf(isLimit)),
  declaredLimits: nullable(listOf(isText)),
  retry: nullable(isRetry),
  debounce: nullable(fields({ key: isText, delayMs: isMs, maxDelayMs: optional(isMs) })),
  replace: nullable(fields({ key: isText, cancelsRunning: optional(isFlag) })),
} satisfies Record<keyof TaskWish, Check>;

export const WORKER_SHAPE: Shape = {
  worker: isText,
  types: listOf(isText),
  capabilities: mapOf(isLabel),
  slots: isCount,
  prefetch: optional(between(0, Number.MAX_SAFE_INTEGER)),
};

const ERROR_SHAPE: Shape = {
  message: isText,
  name: optional(isText),
  code: optional(isText),
  stack: optional(isText),
  retryAfterMs: optional(isNumber),
  cause: optional(isError),
  errors: optional(listOf(isError)),
};

export const FAILURE_SHAPE: Shape = { error: isError };
export const BLOCKER_SHAPE: Shape = { message: isText };
export const CANCEL_SHAPE: Shape = {
  reason: optional(isText),
  by: optional(isText),
  replacedBy: optional(isText),
  failure: optional(isError),
  awaitsHandler: optional(isFlag),
};

const isWhole: Check = (value) => value === 0 || isCount(value);
const isOriginal = fields({ id: isText, createdMs: isMs, round: isWhole });
const isCopyEnd = anyOf(
  fields({ state: (state) => state === "completed" }),
  fields({ state: (state) => state === "failed", error: isError, isExpired: optional((value) => value === true) }),
);

/** For each request of a link. A copy's task has `TASK_SHAPE` once it has its id. */
export const LINK_SHAPES: Readonly<Record<LinkRequest<never>["type"], Shape>> = {
  "link.open": { types: listOf(isText), after: optional(isText) },
  "link.report": { problem: (value) => value === null || isText(value) },
  "link.settle": { original: isOriginal, end: optional(isCopyEnd) },
  "link.expire": { token: isWhole, linkAgeMs: isMs },
  "copy.create": { original: isOriginal, task: isMap },
  "copy.release": { copy: isText },
  "copy.list": { after: optional(isText) },
};

export function refuseMisshapen(scope: Scope, shape: Shape, value: object): Refusal | null {
  const field = wrongField(shape, value);
  return field === undefined ? null : forbidden(scope, `send this ${field}`, "its type or range is wrong");
}

function wrongField(shape: Shape, value: object): string | undefined {
  for (const name in shape) if (shape[name]?.((value as Record<string, unknown>)[name]) !== true) return name;
  return undefined;
}

function isError(value: unknown): boolean {
  return fields(ERROR_SHAPE)(value);
}

function isMap(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !ArrayBuffer.isView(value);
}

function fields(shape: Shape): Check {
  return (value) => isMap(value) && wrongField(shape, value) === undefined;
}

function mapOf(check: Check): Check {
  return (value) => isMap(value) && Object.values(value).every(check);
}

function listOf(check: Check): Check {
  return (value) => Array.isArray(value) && value.every(check);
}

function anyOf(...checks: readonly Check[]): Check {
  return (value) => checks.some((check) => check(value));
}

function between(min: number, max: number): Check {
  return (value) => typeof value === "number" && value >= min && value <= max;
}

function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

function nullable(check: Check): Check {
  return (value) => value === undefined || value === null || check(value);
}
