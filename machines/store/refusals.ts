/** Why the store refuses a request, and what to do instead. Each refusal names the field, its value and the rule. */
import type { Refusal } from "../state/log-machine.js";
import { bytesOfData } from "../state/plain-data.js";
import { CHECKPOINTS_PREFIX, type Ledger, NEW_RUN_KEY, type Progress, WORKFLOWS_PREFIX } from "./ledger.js";
import type { StoreCompare, StoreOperation, StoreOptions } from "./requests.js";
import { highUsageOf, NEW_RUNS_PERCENT, rejectsNewRuns, remedyForUsage } from "./usage.js";

export type StoreRefusalCode =
  | "INVALID_KEY"
  | "INVALID_VALUE"
  | "VALUE_TOO_LARGE"
  | "DUPLICATE_KEY"
  | "TOO_MANY_OPERATIONS"
  | "TOO_MANY_KEYS"
  | "STORE_FULL"
  | "TOO_MANY_WATCHES"
  | "STALE_TOKEN"
  | "REVISION_GONE";

export interface StoreRefusal extends Refusal {
  readonly code: StoreRefusalCode;
  readonly details: { readonly field: string; readonly value: unknown; readonly rule: string };
}

export type StoreLimits = Required<StoreOptions>;

const KEY_LENGTH_MAX = 512;
/** Checkpoints leave the rest of the store to workflows, which would wait for space, and to users' keys. */
export const CHECKPOINTS_SHARE = 0.75;

interface Fault {
  readonly field: string;
  readonly value: unknown;
  readonly rule: string;
  /** What to do. @default nothing to add */
  readonly advice?: string;
}

function refuse(code: StoreRefusalCode, { field, value, rule, advice }: Fault): StoreRefusal {
  const message = `${field} ${rule}, got ${String(value)}${advice === undefined ? "" : `: ${advice}`}`;
  return { code, message, details: { field, value, rule } };
}

export function refuseKey(key: string): StoreRefusal | null {
  if (typeof key === "string" && key !== "" && key.length <= KEY_LENGTH_MAX) return null;
  const value = typeof key === "string" ? key.length : typeof key;
  return refuse("INVALID_KEY", { field: "key", value, rule: `must have 1 to ${KEY_LENGTH_MAX} characters` });
}

/** What can be said without the state. */
export function refuseOperations(operations: readonly StoreOperation[], limits: StoreLimits): StoreRefusal | null {
  const { operationsMax } = limits;
  if (operations.length > operationsMax) {
    const rule = `must be at most ${operationsMax} (operationsMax)`;
    return refuse("TOO_MANY_OPERATIONS", { field: "operations", value: operations.length, rule });
  }
  const written = new Set<string>();
  for (const operation of operations) {
    const refusal = refuseKey(operation.key) ?? (operation.type === "put" ? refuseValue(operation, limits) : null);
    if (refusal !== null) return refusal;
    if (operation.type === "get") continue;
    if (written.has(operation.key)) return refuseTwice(operation.key);
    written.add(operation.key);
  }
  return null;
}

function refuseValue({ key, value }: { key: string; value: unknown }, limits: StoreLimits): StoreRefusal | null {
  const field = `value of ${key}`;
  if (value === undefined) {
    const advice = "delete the key, or store null";
    return refuse("INVALID_VALUE", { field, value, rule: "must be plain data", advice });
  }
  const bytes = bytesOfData(value);
  if (bytes <= limits.valueBytesMax) return null;
  const rule = `must take at most ${limits.valueBytesMax} bytes (valueBytesMax)`;
  return refuse("VALUE_TOO_LARGE", {
    field,
    value: bytes,
    rule,
    advice: "store it elsewhere and put a reference to it under this key",
  });
}

function refuseTwice(key: string): StoreRefusal {
  return refuse("DUPLICATE_KEY", { field: "key", value: key, rule: "must be written once in a transaction" });
}

/** After everything was written: whether there was room for it. */
export function refuseSize(ledger: Ledger, { keysMax, bytesMax }: StoreLimits): StoreRefusal | null {
  const keys = ledger.size("keys");
  const { bytes } = ledger.progress;
  if (keys > keysMax && ledger.hasGrown("keys")) {
    const fault = { field: "keys", value: keys, rule: `must be at most ${keysMax} (keysMax)` };
    return refuse("TOO_MANY_KEYS", { ...fault, advice: "delete some, or raise the limit at the host" });
  }
  if (bytes <= bytesMax || !ledger.hasGrown("bytes")) return null;
  const fault = { field: "bytes", value: bytes, rule: `must be at most ${bytesMax} in all (bytesMax)` };
  return refuse("STORE_FULL", { ...fault, advice: "delete some keys, or raise the limit at the host" });
}

/** After everything was written: whether a checkpoint has used the space that is reserved for other work. */
export function refuseCheckpoint(
  ledger: Ledger,
  operations: readonly StoreOperation[],
  limits: StoreLimits,
): StoreRefusal | null {
  if (!operations.some(({ type, key }) => type === "put" && key.startsWith(CHECKPOINTS_PREFIX))) return null;
  const used = { bytes: ledger.progress.bytes, keys: ledger.size("keys") };
  for (const field of ["bytes", "keys"] as const) {
    const max = Math.floor(CHECKPOINTS_SHARE * limits[`${field}Max`]);
    if (used[field] <= max) continue;
    const rule = `in the store must be at most ${max} for a checkpoint (three quarters of ${field}Max)`;
    const advice = `delete dead and cancelled tasks, raise the store's ${field}Max, or use PostgreSQL`;
    return refuse("STORE_FULL", { field, value: used[field], rule, advice });
  }
  return null;
}

/** Before anything is written: whether a new run would use the space that is reserved for accepted ones. */
export function refuseNewRun(
  ledger: Ledger,
  compare: readonly StoreCompare[],
  limits: StoreLimits,
): StoreRefusal | null {
  if (!compare.some(({ key }) => key === NEW_RUN_KEY)) return null;
  const usage = highUsageOf({ bytes: ledger.progress.bytes, keys: ledger.size("keys") }, limits);
  if (usage === undefined || !rejectsNewRuns(usage)) return null;
  const field = usage.bound === "bytesMax" ? "bytes" : "keys";
  const rule = `in the store must be below ${NEW_RUNS_PERCENT} % of ${usage.max} (${usage.bound}) for a new run`;
  return refuse("STORE_FULL", { field, value: usage.used, rule, advice: remedyForUsage(usage) });
}

/** While the root's memory is full, only deletions and the writes of workflows go on. */
export function refuseWhenFull(operations: readonly StoreOperation[], whyFull: string): StoreRefusal | null {
  const put = operations.find(({ type, key }) => type === "put" && !key.startsWith(WORKFLOWS_PREFIX));
  if (put === undefined) return null;
  return {
    code: "STORE_FULL",
    message: whyFull,
    details: { field: "key", value: put.key, rule: "must fit into memory" },
  };
}

/** Somebody has the lock by now who has written already (SV6). */
export function refuseToken(ledger: Ledger, key: string, token: number): StoreRefusal | null {
  const greatest = ledger.tokenOf(key);
  if (token >= greatest) return null;
  const rule = `must be at least ${greatest}, under which ${key} was written`;
  return refuse("STALE_TOKEN", { field: "token", value: token, rule, advice: "the lock is lost, write nothing more" });
}

/** Nobody knows what came next to it (SV3). */
export function refuseRevision({ oldest, revision }: Progress, after: number): StoreRefusal {
  const rule = `must be a revision of this store from ${oldest} to ${revision}`;
  return refuse("REVISION_GONE", {
    field: "after",
    value: after,
    rule,
    advice: "list the keys, and watch from that revision",
  });
}

export function refuseWatches(count: number, watchesMax: number): StoreRefusal {
  const rule = `must be at most ${watchesMax} for one client (watchesMax)`;
  return refuse("TOO_MANY_WATCHES", { field: "watches", value: count, rule, advice: "watch a shorter prefix" });
}
