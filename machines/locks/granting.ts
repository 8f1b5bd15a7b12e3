/** Whose turn it is: grants, and those who stop waiting. */
import type { Facts } from "../state/log-machine.js";
import { type Book, isConflict, isSame, type Waiter } from "./book.js";
import { type Cycle, describeCycle, findCycle, nameOf, youngestOf } from "./deadlock.js";
import type { LockBlocker, LockGrant, LockMode, LockToken, LocksOptions, WantedLock } from "./requests.js";

export function grant(book: Book, { lease, owner, caller, id, locks }: Waiter, facts: Facts): LockGrant {
  let fresh: number | null = null;
  const take = ({ name, mode }: WantedLock): WantedLock & LockToken => {
    const own = book.holding(name, { lease, owner, caller });
    // LK3, LK4
    const token = own?.token ?? (fresh ??= facts.token());
    const holder =
      own === undefined
        ? { lease, owner, caller, mode, token, count: 1, sinceMs: facts.nowMs, isExpired: false }
        : { ...own, count: own.count + 1 };
    book.hold(name, holder);
    return { name, mode: holder.mode, token };
  };
  return { type: "lock.granted", owner, id, locks: locks.map(take) };
}

/** After something was given back: grants in the order of the queue, to each whom nobody keeps from any lock that it wants. */
export function promote(book: Book, names: Iterable<string>, facts: Facts): void {
  for (const name of names) {
    if (!book.isUsed(name)) continue;
    let passed: LockMode | null = null;
    for (const place of book.queue(name)) {
      // LK2: nobody after a waiting writer, no writer after anybody who waits.
      if (passed === "write") break;
      const waiter = book.waiter(place);
      const isKept = passed !== null && isConflict(passed, place.mode);
      if (waiter === undefined || isKept || !book.isFree(waiter, name)) passed = place.mode;
      else grantWaiter(book, waiter, facts);
    }
  }
}

function grantWaiter(book: Book, waiter: Waiter, facts: Facts): void {
  stopWaiting(book, waiter);
  book.tell(waiter.lease, grant(book, waiter, facts));
}

export function stopWaiting(book: Book, waiter: Waiter): void {
  book.dequeue(waiter);
  if (waiter.timeoutMs !== null) book.wake(waitAlarm(waiter), null);
}

export function waitAlarm({ lease, owner }: Waiter): string {
  return `wait ${lease}\n${owner}`;
}

/** Ends a wait and tells why (LK7); those behind it go on. */
export function withdraw(book: Book, waiter: Waiter, why: "timeout" | Cycle, facts: Facts): void {
  const { lease, owner, id, locks } = waiter;
  const reason = why === "timeout" ? "timeout" : "deadlock";
  const message = why === "timeout" ? sayWhy(book, waiter, facts) : `the wait would never end: ${describeCycle(why)}`;
  stopWaiting(book, waiter);
  book.tell(lease, { type: "lock.withdrawn", owner, id, reason, message, ...(why !== "timeout" && { cycle: why }) });
  promote(book, namesOf(locks), facts);
}

function sayWhy(book: Book, waiter: Waiter, { nowMs }: Facts): string {
  const waited = `waited ${nowMs - waiter.sinceMs} ms for ${namesOf(waiter.locks).join(", ")}`;
  const blocker = book.firstBlocker(waiter, waiter.locks);
  return blocker === null ? waited : `${waited}: ${describeBlocker(blocker, nowMs)}`;
}

function describeBlocker(blocker: LockBlocker, nowMs: number): string {
  const how = blocker.isHolder ? "has held" : "has waited for";
  return `${nameOf(blocker)} ${how} ${blocker.lock} for ${nowMs - blocker.sinceMs} ms`;
}

export function namesOf(locks: readonly { readonly name: string }[]): readonly string[] {
  return locks.map(({ name }) => name);
}

/** Ends waits of others that would never end (LK8); answers the cycle in which the waiter itself is to give way. */
export function endDeadlocks(
  book: Book,
  waiter: Waiter,
  policy: NonNullable<LocksOptions["victim"]>,
  facts: Facts,
): Cycle | null {
  for (;;) {
    const cycle = findCycle(book, waiter, waiter.locks);
    if (cycle === null || policy === "requester") return cycle;
    const youngest = youngestOf(cycle);
    const victim = isSame(youngest, waiter) ? undefined : book.waiter(youngest);
    if (victim === undefined) return cycle;
    withdraw(book, victim, cycle, facts);
  }
}
