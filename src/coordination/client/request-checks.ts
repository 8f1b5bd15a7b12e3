/**
 * What users ask of the services is checked before it travels, where types do not hold it: a misspelt condition of a transaction would hold
 * always, and a token that is a text would be greater than none.
 */
import type { BarrierOptions } from "../../../machines/barriers/requests.js";
import type { LockMode, WantedLock } from "../../../machines/locks/requests.js";
import type { ConflictStrategy } from "../../../machines/conflicts/strategies.js";
import type { StoreCompare, StoreOperation } from "../../../machines/store/requests.js";
import { InvalidOptionError } from "../../base/errors.js";
import {
  assertThreshold,
  callable,
  delay,
  flag,
  known,
  list,
  oneOf,
  positiveInteger,
  record,
} from "../../base/option-checks.js";

/** @throws InvalidOptionError, like all below */
export function text(option: string, value: string): string {
  if (typeof value !== "string" || value === "") throw new InvalidOptionError(option, value, "a non-empty string");
  return value;
}

export function prefixOf(prefix: string): string {
  if (typeof prefix !== "string") throw new InvalidOptionError("prefix", prefix, "a text");
  return prefix;
}

const MODES: readonly LockMode[] = ["read", "write"];

/** Names, and locks that name no mode, get the mode that holds for all. */
export function wantedLocks(
  what: string | WantedLock | readonly (string | WantedLock)[],
  mode: LockMode,
): readonly WantedLock[] {
  const all = Array.isArray(what) ? (what as readonly (string | WantedLock)[]) : [what as string | WantedLock];
  oneOf("mode", mode, MODES);
  return all.map((each) => {
    if (typeof each === "string") return { name: each, mode };
    const lock: Partial<WantedLock> = record("lock", each);
    known("lock", lock, ["name", "mode"]);
    return { name: text("lock.name", lock.name as string), mode: oneOf("lock.mode", lock.mode ?? mode, MODES) };
  });
}

const BARRIER_OPTIONS = [
  "participants",
  "threshold",
  "timeoutMs",
  "onTimeout",
  "onCrash",
  "parent",
  "isDouble",
] as const;

export function barrierOptions(options: BarrierOptions): BarrierOptions {
  known("options", record("options", options), BARRIER_OPTIONS);
  const { participants, threshold, timeoutMs, onTimeout, onCrash, parent, isDouble } = options;
  if (typeof participants !== "number") {
    for (const [place, name] of list("participants", participants).entries()) text(`participants[${place}]`, name);
  }
  if (threshold !== undefined) assertThreshold("threshold", threshold);
  if (timeoutMs !== undefined && timeoutMs !== null) delay("timeoutMs", timeoutMs);
  if (onTimeout !== undefined) oneOf("onTimeout", onTimeout, ["fail", "release"]);
  if (onCrash !== undefined) oneOf("onCrash", onCrash, ["break", "shrink", "wait"]);
  if (parent !== undefined && parent !== null) text("parent", parent);
  if (isDouble !== undefined) flag("isDouble", isDouble);
  return options;
}

const OPERATION_FIELDS = {
  put: ["type", "key", "value", "isLeased", "token"],
  delete: ["type", "key", "token"],
  get: ["type", "key"],
} as const;

const CONDITIONS = ["value", "version", "created", "revision", "exists"] as const;
const COMPARE_FIELDS = ["key", "is", ...CONDITIONS] as const;

export function storeOperation<Operation extends StoreOperation>(option: string, operation: Operation): Operation {
  const { type } = record(option, operation);
  oneOf(`${option}.type`, type, ["put", "delete", "get"]);
  const given: StoreOperation = operation;
  known(option, given, OPERATION_FIELDS[type]);
  if ("token" in operation && operation.token !== undefined) positiveInteger(`${option}.token`, operation.token);
  if ("isLeased" in operation && operation.isLeased !== undefined) flag(`${option}.isLeased`, operation.isLeased);
  return operation;
}

export function storeCompare(option: string, compare: StoreCompare): StoreCompare {
  known(option, record(option, compare), COMPARE_FIELDS);
  if (compare.is !== undefined) oneOf(`${option}.is`, compare.is, ["equal", "unequal", "less", "greater"]);
  if (CONDITIONS.some((field) => compare[field] !== undefined)) return compare;
  throw new InvalidOptionError(option, compare, `a key with one of ${CONDITIONS.join(", ")} that is not undefined`);
}

const STRATEGIES = ["last_writer_wins", "merge_function", "application_callback", "reject"] as const;

export function strategyOf(option: string, strategy: ConflictStrategy): ConflictStrategy {
  oneOf(`${option}.type`, record(option, strategy).type, STRATEGIES);
  if (strategy.type === "merge_function") callable(`${option}.merge`, strategy.merge);
  if (strategy.type === "application_callback") callable(`${option}.decide`, strategy.decide);
  return strategy;
}
