/** Checks a confined child's use of locks. */
import { Book } from "../locks/book.js";
import type { LockOwner, LockRequest } from "../locks/requests.js";
import type { Refusal, Tables } from "../state/log-machine.js";
import type { Access } from "./access.js";
import { isPrefixGranted, notListed, refuseUnlisted, type Scope } from "./grant.js";
import type { Items, NewItem } from "./quotas.js";

type Acquire = Extract<LockRequest, { readonly type: "lock.acquire" }>;

export function refuseAcquire(access: Access, tables: Tables, { owner, locks }: Acquire): Refusal | null {
  const wanted: NewItem[] = [];
  for (const { name } of locks) {
    const refusal = refuseLock(access, name);
    if (refusal !== null) return refusal;
    const item = itemOf(name, { lease: access.lease, owner });
    wanted.push([item, item.length]);
  }
  return access.admit(locksIn(tables), wanted);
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
