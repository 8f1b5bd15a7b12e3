/** Checks a confined child's use of locks. */
import { Book } from "../locks/book.js";
import type { LockOwner, LockRequest } from "../locks/requests.js";
import type { Refusal, Tables } from "../state/log-machine.js";
import type { Access } from "./access.js";
import { isPrefixGranted, notListed, refuseUnlisted, type Scope } from "./grant.js";
import type { Items } from "./quotas.js";

type Acquire = Extract<LockRequest, { readonly type: "lock.acquire" }>;

export function refuseAcquire(access: Access, tables: Tables, request: Acquire): Refusal | null {
  const { owner, locks } = request;
  const wanted = new Map<string, number>();
  for (const { name } of locks) {
    const refusal = refuseLock(access, name);
    if (refusal !== null) return refusal;
    const item = itemOf(name, { lease: access.lease, owner });
    wanted.set(item, item.length);
  }
  const refusal = access.admit(locksIn(tables), wanted);
  return refusal === null || isAnsweredBusy(tables, access.lease, request) ? null : refusal;
}

/** Whether the request neither gets its locks nor waits for them. */
function isAnsweredBusy(tables: Tables, lease: string, { owner, locks, timeoutMs }: Acquire): boolean {
  // The service merges the modes of a lock that is named twice.
  const isEachOnce = new Set(locks.map(({ name }) => name)).size === locks.length;
  if (timeoutMs !== 0 || !isEachOnce) return false;
  return new Book(tables).firstBlocker({ lease, owner, caller: null }, locks) !== null;
}

export function refuseLock(scope: Scope, name: string): Refusal | null {
  return refuseUnlisted(scope, "owns", "use the lock", name);
}

export function refuseLockList(scope: Scope, prefix: string): Refusal | null {
  return isPrefixGranted(scope.grant.owns, prefix) ? null : notListed(scope, "owns", "list the locks", `${prefix}*`);
}

function itemOf(name: string, { lease, owner }: Omit<LockOwner, "caller">): string {
  return JSON.stringify([name, lease, owner]);
}

/** Each owner that holds a lock or waits for it is one item. */
function locksIn(tables: Tables): Items {
  return {
    kind: "locks",
    *names() {
      const book = new Book(tables);
      for (const [name] of tables.entries("locks"))
        for (const owner of [...book.holders(name), ...book.queue(name)]) yield itemOf(name, owner);
    },
    pathOf: (item) => {
      const [name, lease, owner] = JSON.parse(item) as [string, string, string];
      const book = new Book(tables);
      const who = { lease, owner, caller: null };
      return (book.holding(name, who) ?? book.place(name, who))?.caller ?? null;
    },
    bytesOf: (item) => item.length,
  };
}
