/** Converts what a task handler or a workflow step threw into the form that is stored. */
import type { StoredError } from "../../machines/state/stored-error.js";
import { shapeOf } from "../../machines/state/value-shape.js";
import { isDueToCancellation, type StepError } from "../../machines/workflows/retry.js";
import { codeOf, isError, printedDataOf, propertyOf, shortened, textOf } from "../base/mishaps.js";
import { DURATION_MAX_MS } from "../base/option-checks.js";
import { isDate } from "../base/realms.js";
import { isSecretName, redactedStart } from "../base/secrets.js";

/** Characters of one message, stack or string field. */
const TEXT_MAX = 1_000;
const NESTED_STACK_MAX = 300;
const NAME_MAX = 100;
/** Characters of the details, and again of all causes and parts together. */
const BUDGET = 3_000;
/** What each error or field is charged in addition to its strings. */
const ITEM_COST = 16;
const ERROR_DEPTH_MAX = 6;
const PARTS_MAX = 8;
const OMITTED = "…";

interface Budget {
  left: number;
}

/** An error's message and stack, as they are stored. */
interface Texts {
  readonly message: string;
  readonly stack: string | undefined;
}

/** The texts of each error with a long message, and what they were made from. */
const longTexts = new WeakMap<object, { message: string; stack: unknown; stackMax: number; texts: Texts }>();

/**
 * Returns the name, message, code and stack of a thrown value, with its `cause`, the parts of an `AggregateError`, and
 * `details`. The result is JSON of at most about 10,000 characters. Never throws.
 *
 * Other properties of an `Error` are left out, because HTTP and database clients attach credentials to theirs. In
 * `details`, fields with names such as `password` or `authorization` are redacted. So are the secrets that a log line would
 * hide in a text.
 *
 * A thrown object without a message, and a cause that is no error, are data. They go into `details`, and the message only
 * names their shape.
 */
export function toStoredError(thrown: unknown): StoredError {
  return convert(thrown, { left: BUDGET }, []);
}

/** Returns the error for its owner's log, where the messages of it and of its causes also have the data of their `details`. */
export function withDataInMessages<Stored extends StoredError>(error: Stored): Stored {
  const { message, stack, details, cause, errors } = error;
  // The details of an error with a message of its own may hold the failed request.
  const isData = details !== undefined && stack === undefined && propertyOf(details, "message") !== message;
  return {
    ...error,
    ...(isData && {
      message: `${message}: ${shortened(JSON.stringify(copyOf(details, { left: BUDGET }, 0)) ?? "", TEXT_MAX)}`,
    }),
    ...(cause && { cause: withDataInMessages(cause) }),
    ...(errors && { errors: errors.map(withDataInMessages) }),
  };
}

/** Returns the `reason` of a stored `RequestRefusedError`, or undefined for any other error. */
export function refusalReasonOf({ code, details, message }: StoredError): string | undefined {
  if (code !== "REQUEST_REFUSED") return undefined;
  const reason = propertyOf(details, "reason");
  // Errors that 0.5.0 has stored have the reason only at the end of their message.
  return typeof reason === "string" ? reason : /\(([A-Z_]+)\)$/.exec(message)?.[1];
}

export interface RetryHints {
  /** No further attempt is to follow. */
  readonly isFinal?: true;
  /** The delay before the next attempt, in place of the policy's. */
  readonly retryAfterMs?: number;
}

/** Reads what a thrown value says about retries. A `retryAfterMs` that is no number >= 0 is ignored. */
export function retryHintsOf(thrown: unknown): RetryHints {
  const afterMs = propertyOf(thrown, "retryAfterMs");
  const isFinal = propertyOf(thrown, "isFinal") === true || reportsCancellation(thrown);
  return {
    ...(isFinal && { isFinal }),
    ...(typeof afterMs === "number" && afterMs >= 0 && { retryAfterMs: Math.min(Math.ceil(afterMs), DURATION_MAX_MS) }),
  };
}

/** Whether this is the error of a task or a run that was cancelled. A retry of the code that awaited it would restart it. */
export function reportsCancellation(thrown: unknown): boolean {
  const code = codeOf(thrown);
  if (code === "TASK_FAILED") return propertyOf(thrown, "state") === "cancelled";
  if (code !== "WORKFLOW_FAILED") return false;
  const failure = propertyOf(thrown, "failure") as StepError | undefined;
  return propertyOf(thrown, "status") === "cancelled" || isDueToCancellation(failure);
}

function convert(thrown: unknown, nested: Budget, outer: readonly unknown[]): StoredError {
  const isNested = outer.length > 0;
  const own = describe(thrown, isNested ? nested : { left: BUDGET }, isNested ? NESTED_STACK_MAX : TEXT_MAX);
  if (isNested) nested.left -= ITEM_COST + own.message.length + (own.stack?.length ?? 0);
  const path = [...outer, thrown];
  const fits = (inner: unknown): boolean =>
    inner !== undefined && inner !== null && nested.left > 0 && path.length < ERROR_DEPTH_MAX && !path.includes(inner);
  const inner = propertyOf(thrown, "cause");
  const cause = fits(inner) ? convertCause(inner, nested, path) : undefined;
  const errors = partsOf(thrown).flatMap((part) => (fits(part) ? [convert(part, nested, path)] : []));
  return { ...own, ...(cause !== undefined && { cause }), ...(errors.length > 0 && { errors }) };
}

/** A thrown string is a message, but a string as a cause is often a response's body. */
function convertCause(cause: unknown, nested: Budget, outer: readonly unknown[]): StoredError {
  if (typeof cause === "object") return convert(cause, nested, outer);
  const details = copyOf(cause, nested, 0);
  return { message: shapeOf(cause), ...(details !== undefined && { details }) };
}

function describe(thrown: unknown, budget: Budget, stackMax: number): StoredError {
  const [name, stack, code] = [propertyOf(thrown, "name"), propertyOf(thrown, "stack"), codeOf(thrown)];
  const isRecord = typeof thrown === "object" && thrown !== null && !isError(thrown);
  const source = isRecord ? dataOf(thrown) : detailsOf(thrown);
  const details = copyOf(source, budget, 0);
  const texts = textsOf(thrown, textOf(thrown), stack, stackMax);
  return {
    ...(typeof name === "string" && { name: shortened(name, NAME_MAX) }),
    message: texts.message,
    ...(code !== "" && { code: shortened(code, NAME_MAX) }),
    ...(texts.stack !== undefined && { stack: texts.stack }),
    ...(details !== undefined && { details }),
  };
}

/** A durable actor stores its errors again in each step, and the search for secrets in a long message is slow. */
function textsOf(thrown: unknown, message: string, stack: unknown, stackMax: number): Texts {
  const known = longTexts.get(thrown as object);
  if (known?.message === message && known.stack === stack && known.stackMax === stackMax) return known.texts;
  const texts = {
    message: shortened(redactedStart(message), TEXT_MAX),
    stack: typeof stack === "string" ? cutStack(stack, message, stackMax) : undefined,
  };
  if (message.length > TEXT_MAX && isError(thrown))
    longTexts.set(thrown as object, { message, stack, stackMax, texts });
  return texts;
}

/** A rejection's `reason` is stored in `details`. */
function detailsOf(thrown: unknown): unknown {
  if (isMeantForCallers(thrown)) return propertyOf(thrown, "details");
  return codeOf(thrown) === "REQUEST_REFUSED" ? { reason: propertyOf(thrown, "reason") } : undefined;
}

/** An object without fields, such as a URL, may have its data only in how it prints itself. */
function dataOf(thrown: object): unknown {
  const hasFields = unlessItThrows(() => Object.keys(thrown).length > 0) ?? false;
  return hasFields || isDate(thrown) ? thrown : (printedDataOf(thrown) ?? thrown);
}

/** The same rule as for calls: an error's `details` are public if it also says whether it is `retryable`. */
function isMeantForCallers(thrown: unknown): boolean {
  return typeof propertyOf(thrown, "retryable") === "boolean";
}

function partsOf(thrown: unknown): readonly unknown[] {
  const parts = isError(thrown) ? propertyOf(thrown, "errors") : undefined;
  return unlessItThrows(() => (Array.isArray(parts) ? (parts as readonly unknown[]).slice(0, PARTS_MAX) : [])) ?? [];
}

/** A JSON copy within the budget. Returns undefined for what JSON leaves out. */
function copyOf(value: unknown, budget: Budget, depth: number): unknown {
  if (value === undefined || typeof value === "function" || typeof value === "symbol") return undefined;
  budget.left -= ITEM_COST;
  if (value === null || typeof value === "boolean" || Number.isFinite(value)) return value;
  if (typeof value !== "object" || isError(value)) {
    const text = shortened(redactedStart(textOf(value)), TEXT_MAX);
    budget.left -= text.length;
    return text;
  }
  if (depth >= ERROR_DEPTH_MAX || ArrayBuffer.isView(value)) return OMITTED;
  if (isDate(value)) return value.toJSON();
  return unlessItThrows(() => (Array.isArray(value) ? copyList : copyFields)(value as never, budget, depth + 1));
}

function copyList(list: readonly unknown[], budget: Budget, depth: number): readonly unknown[] {
  const copy: unknown[] = [];
  for (const item of list) {
    if (budget.left <= 0) return [...copy, OMITTED];
    copy.push(copyOf(item ?? null, budget, depth) ?? null);
    budget.left -= 1;
  }
  return copy;
}

function copyFields(record: object, budget: Budget, depth: number): object {
  const copy: Record<string, unknown> = {};
  for (const key of Object.keys(record)) {
    if (budget.left <= 0) return { ...copy, [OMITTED]: OMITTED };
    const name = shortened(key, NAME_MAX);
    budget.left -= name.length;
    const field = isSecretName(name) ? "[redacted]" : copyOf(propertyOf(record, key), budget, depth);
    if (field !== undefined && name !== "__proto__") copy[name] = field;
  }
  return copy;
}

/** A stack starts with the message. A long one must not crowd out the frames. */
function cutStack(stack: string, message: string, lengthMax: number): string {
  const shortMessage = (): string => shortened(redactedStart(message), lengthMax / 4);
  const short = message.length > lengthMax / 2 ? stack.replace(message, shortMessage) : stack;
  return shortened(redactedStart(short), lengthMax);
}

/** Getters and proxies of a thrown value may throw. */
function unlessItThrows<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
