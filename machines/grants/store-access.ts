/** Checks a confined child's use of the store. */
import type { Refusal, Tables } from "../state/log-machine.js";
import { bytesOfData, bytesOfText } from "../state/plain-data.js";
import { CHECKPOINTS_PREFIX, latestOf, placeOf, rowAt, WORKFLOWS_PREFIX } from "../store/ledger.js";
import type { StoreOperation, StoreRequest } from "../store/requests.js";
import { holds } from "../store/transaction.js";
import type { Access } from "./access.js";
import { refuseCheckpointUse } from "./checkpoint-access.js";
import { forbidden, isGranted, isPrefixGranted, notListed, refuseUnlisted, type Scope } from "./grant.js";
import type { Items } from "./quotas.js";

type Transaction = Extract<StoreRequest, { readonly type: "store.transaction" }>;

export function refuseRead(access: Access, tables: Tables, { key }: { readonly key: string }): Refusal | null {
  return refuseUngranted(access, tables, [{ type: "get", key }]);
}

/** Both branches need the grant, and the one that runs needs the quota. A comparison reveals its key, so it is a read. */
export function refuseTransaction(access: Access, tables: Tables, request: Transaction): Refusal | null {
  const compared = request.compare.map(({ key }): StoreOperation => ({ type: "get", key }));
  const refusal = refuseUngranted(access, tables, [...compared, ...request.success, ...request.failure]);
  if (refusal !== null) return refusal;
  const succeeds = request.compare.every((each) => holds(tables, each));
  return admitWrites(access, tables, succeeds ? request.success : request.failure);
}

export function refuseOperations(
  access: Access,
  tables: Tables,
  operations: readonly StoreOperation[],
): Refusal | null {
  return refuseUngranted(access, tables, operations) ?? admitWrites(access, tables, operations);
}

function refuseUngranted(access: Access, tables: Tables, operations: readonly StoreOperation[]): Refusal | null {
  for (const operation of operations) {
    const { key } = operation;
    const refusal = key.startsWith(CHECKPOINTS_PREFIX)
      ? refuseCheckpointUse(access, tables, operation, operations)
      : refuseKey(access, operation);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** The store itself rejects a request that writes a key twice. */
function admitWrites(access: Access, tables: Tables, operations: readonly StoreOperation[]): Refusal | null {
  if (!operations.some(({ type }) => type === "put")) return null;
  const changes = new Map<string, number | null>();
  for (const operation of operations) {
    const { key } = operation;
    if (operation.type === "put") changes.set(key, bytesOfText(key) + bytesOfData(operation.value));
    else if (operation.type === "delete") changes.set(key, null);
  }
  return access.admit(keysIn(tables), changes);
}

export function refuseList(access: Access, tables: Tables, { prefix }: { readonly prefix: string }): Refusal | null {
  if (!prefix.startsWith(CHECKPOINTS_PREFIX)) return refusePrefix(access, prefix);
  return refuseCheckpointUse(access, tables, { type: "list", key: prefix }, []);
}

export function refusePrefix(scope: Scope, prefix: string): Refusal | null {
  const { owns, reads } = scope.grant;
  if (prefix.startsWith(WORKFLOWS_PREFIX)) return noWorkflows(scope);
  if (prefix.startsWith(CHECKPOINTS_PREFIX)) return forbidden(scope, "watch checkpoints", "that cannot be granted");
  if (isPrefixGranted(owns, prefix) || isPrefixGranted(reads, prefix)) return null;
  return notListed(scope, "reads", "list or watch the keys", `${prefix}*`);
}

function refuseKey(scope: Scope, { type, key }: StoreOperation): Refusal | null {
  if (key.startsWith(WORKFLOWS_PREFIX)) return noWorkflows(scope);
  if (type !== "get") return refuseUnlisted(scope, "owns", type === "delete" ? "delete the key" : "write the key", key);
  return isGranted(scope.grant.owns, key) ? null : refuseUnlisted(scope, "reads", "read the key", key);
}

function noWorkflows(scope: Scope): Refusal {
  return forbidden(scope, "use workflows", "they cannot be granted");
}

/** A key counts against the node that wrote it last. */
function keysIn(tables: Tables): Items {
  return {
    kind: "keys",
    names: () => Array.from(tables.entries("keys"), ([key]) => key),
    pathOf: (key) => latestOf(tables, key)?.by ?? null,
    bytesOf: (key) => rowAt(tables, placeOf(tables, "keys", key))?.bytes ?? 0,
  };
}
