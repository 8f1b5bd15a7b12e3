/** Compare, then write: all in one decision. */
import type { Refusal, Tables } from "../state/log-machine.js";
import { isSameData } from "../state/plain-data.js";
import { type Ledger, latestOf } from "./ledger.js";
import { refuseToken } from "./refusals.js";
import type { StoreCompare, StoreOperation, StoreResult, StoreVersion } from "./requests.js";

export function holds(tables: Tables, compare: StoreCompare): boolean {
  const entry = latestOf(tables, compare.key);
  const { exists, is = "equal", value } = compare;
  if (exists !== undefined && exists !== (entry !== null)) return false;
  if (value !== undefined && (entry === null || !relates(entry.value, is, value))) return false;
  return NUMBERS.every((field) => {
    const wanted = compare[field];
    return wanted === undefined || relates(entry?.[field] ?? 0, is, wanted);
  });
}

const NUMBERS = ["version", "created", "revision"] as const satisfies readonly (keyof StoreVersion)[];

function relates(stored: unknown, is: NonNullable<StoreCompare["is"]>, wanted: unknown): boolean {
  if (is === "equal" || is === "unequal") return isSameData(stored, wanted) === (is === "equal");
  if (typeof stored === "number" && typeof wanted === "number")
    return is === "less" ? stored < wanted : stored > wanted;
  if (typeof stored === "string" && typeof wanted === "string")
    return is === "less" ? stored < wanted : stored > wanted;
  return false;
}

/** The client that writes. */
export interface Writer {
  readonly lease: string;
  readonly keepsLeases?: boolean | undefined;
}

/** Does one after the other; nothing counts if one is refused. */
export function carryOut(
  ledger: Ledger,
  operations: readonly StoreOperation[],
  writer: Writer,
): readonly StoreResult[] | { readonly refusal: Refusal } {
  const results: StoreResult[] = [];
  for (const operation of operations) {
    const { key } = operation;
    const token = operation.type === "get" ? undefined : operation.token;
    const refusal = token === undefined ? null : refuseToken(ledger, key, token);
    if (refusal !== null) return { refusal };
    results.push(carryOutOne(ledger, operation, writer));
  }
  return results;
}

function carryOutOne(ledger: Ledger, operation: StoreOperation, { lease, keepsLeases }: Writer): StoreResult {
  const { key, type } = operation;
  const entry = latestOf(ledger, key);
  if (type === "get") return { type: "store.got", entry };
  const token = operation.token ?? ledger.tokenOf(key);
  if (type === "put") {
    const { value, isLeased = false } = operation;
    const kept = keepsLeases === true ? (entry?.lease ?? null) : null;
    const { version } = ledger.put(key, { value, token, lease: isLeased ? lease : kept });
    return { type: "store.put", version };
  }
  if (entry !== null) ledger.remove(key, token);
  return { type: "store.deleted", wasThere: entry !== null };
}
