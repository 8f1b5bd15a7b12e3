/** Why the locks refuse a request, and what to do instead. */
import type { Refusal } from "../state/log-machine.js";
import type { Book, Waiter } from "./book.js";
import { type Cycle, describeCycle, nameOf } from "./deadlock.js";
import type { LockOwner, LockToken, WantedLock } from "./requests.js";

export type LockRefusalCode =
  | "INVALID_LOCKS"
  | "ALREADY_WAITING"
  | "UPGRADE"
  | "DEADLOCK"
  | "TOO_MANY_LOCKS"
  | "QUEUE_FULL"
  | "STALE_TOKEN"
  | "FOREIGN_TOKEN"
  | "UNKNOWN_TOKEN"
  | "WRITE_IN_USE";

export interface LockRefusal extends Refusal {
  readonly code: LockRefusalCode;
}

const LOCK_LENGTH_MAX = 512;

export function refuseNames(locks: readonly { readonly name: string }[]): LockRefusal | null {
  const wrong = locks.find(({ name }) => name === "" || name.length > LOCK_LENGTH_MAX);
  if (locks.length > 0 && wrong === undefined) return null;
  const found = wrong === undefined ? "no name" : `one of ${wrong.name.length}`;
  return {
    code: "INVALID_LOCKS",
    message: `name at least one lock, each by 1 to ${LOCK_LENGTH_MAX} characters: got ${found}`,
  };
}

export function refuseSecondWait({ locks, id }: Waiter): LockRefusal {
  const names = locks.map(({ name }) => name);
  return {
    code: "ALREADY_WAITING",
    message: `this owner waits for ${names.join(", ")}: ask for several locks at once, or as another owner`,
    details: { id, names },
  };
}

/** Two readers that both want to write would wait for each other for ever (LK6). */
export function refuseUpgrade(book: Book, owner: LockOwner, locks: readonly WantedLock[]): LockRefusal | null {
  const lock = locks.find(({ name, mode }) => mode === "write" && book.holding(name, owner)?.mode === "read");
  if (lock === undefined) return null;
  return {
    code: "UPGRADE",
    message: `this owner reads under ${lock.name}, which cannot become a write lock: release it first, or ask for write at once`,
    details: { name: lock.name },
  };
}

export function refuseDeadlock(cycle: Cycle): LockRefusal {
  return {
    code: "DEADLOCK",
    message: `to wait would never end: ${describeCycle(cycle)}; release what you hold and try again, or ask for all locks at once`,
    details: { cycle },
  };
}

export function refuseTooMany(locksMax: number): LockRefusal {
  return {
    code: "TOO_MANY_LOCKS",
    message: `the maximum of ${locksMax} locks is in use (locksMax): release some, or raise the limit at the host`,
    details: { locksMax },
  };
}

export function refuseFullQueue(name: string, queueMax: number): LockRefusal {
  return {
    code: "QUEUE_FULL",
    message: `${name} has the maximum of ${queueMax} waiters (queueMax): try again later, or raise the limit at the host`,
    details: { name, queueMax },
  };
}

/** Only the holder's own token gives a lock back (LK5). */
export function refuseToken(book: Book, owner: LockOwner, { name, token }: LockToken): LockRefusal | null {
  if (book.holding(name, owner)?.token === token) return null;
  const holders = Array.from(book.holders(name));
  const holder = holders.find((each) => each.token === token);
  const details = { name, token };
  if (holder !== undefined) {
    const message = `${name} is held with token ${token} by ${nameOf(holder)}: only that owner can release it`;
    return { code: "FOREIGN_TOKEN", message, details };
  }
  const later = holders.find((each) => each.token > token);
  if (later !== undefined) {
    const message = `${name} was granted again with token ${later.token} to ${nameOf(later)}: token ${token} has ended, write nothing under it`;
    return { code: "STALE_TOKEN", message, details };
  }
  const message = `${name} is not held with token ${token}: it was released before, or its lease has ended; acquire it again`;
  return { code: "UNKNOWN_TOKEN", message, details };
}

export function refuseDowngrade(name: string): LockRefusal {
  return {
    code: "WRITE_IN_USE",
    message: `this owner has ${name} more than once, or waits to write under it: downgrade when only one use is left`,
    details: { name },
  };
}
