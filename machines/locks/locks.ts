/**
 * Locks by name, for many readers or one writer, granted in the order in which they were asked for.
 *
 * LK1. Who writes under a lock holds it alone.
 * LK2. Nobody passes who came earlier and cannot have the lock together with him: a reader waits behind a waiting writer.
 * LK3. Tokens only grow, from grant to grant.
 * LK4. An owner that holds a lock gets it again at once, by the same token, and gives it back as often.
 * LK5. Only the holder's token gives a lock back.
 * LK6. A read lock never becomes a write lock.
 * LK7. Whoever waits is told once how it ended: granted, timed out, or given up because of a deadlock; unless it cancels.
 * LK8. No wait is part of a cycle. Several locks are granted together or not at all: none is held while the others are waited for.
 * LK9. What a client held and waited for ends with its lease.
 */
import type { Facts, LogMachine, Proposal, Refusal } from "../state/log-machine.js";
import { unknownRequest } from "../state/unknown-request.js";
import { Book, type Waiter } from "./book.js";
import { describeLock, listLocks } from "./describing.js";
import { endDeadlocks, grant, namesOf, promote, stopWaiting, waitAlarm, withdraw } from "./granting.js";
import {
  refuseDeadlock,
  refuseDowngrade,
  refuseFullQueue,
  refuseNames,
  refuseSecondWait,
  refuseToken,
  refuseTooMany,
  refuseUpgrade,
} from "./refusals.js";
import type {
  LockAnswer,
  LockNotice,
  LockOwner,
  LockRequest,
  LocksOptions,
  LockToken,
  WantedLock,
} from "./requests.js";

type Limits = Required<LocksOptions>;
type Of<Type extends LockRequest["type"]> = Extract<LockRequest, { readonly type: Type }>;
type Outcome = LockAnswer | { readonly refusal: Refusal };

const DEFAULTS: Limits = { locksMax: 100_000, queueMax: 10_000, lockDelayMs: 0, victim: "requester" };

export function createLocks(options: LocksOptions = {}): LogMachine<LockRequest, LockAnswer, LockNotice> {
  const limits: Limits = { ...DEFAULTS, ...options };
  return {
    name: "locks",
    version: 1,
    decide: (tables, proposal, facts) => {
      const book = new Book(tables);
      const outcome = answer(book, proposal, facts, limits);
      return "refusal" in outcome ? outcome : book.answering(outcome);
    },
    left: (tables, lease, facts) => endLease(new Book(tables), lease, facts, limits).effects,
    rang: (tables, key, facts) => ring(new Book(tables), key, facts).effects,
  };
}

function answer(book: Book, { request, lease, caller }: Proposal<LockRequest>, facts: Facts, limits: Limits): Outcome {
  switch (request.type) {
    case "lock.acquire": {
      const { owner, id, timeoutMs } = request;
      const waiter = { lease, owner, caller, id, locks: inOrder(request.locks), sinceMs: facts.nowMs, timeoutMs };
      return acquire(book, waiter, facts, limits);
    }
    case "lock.cancel":
      return cancel(book, { lease, caller, owner: request.owner }, request.id, facts);
    case "lock.release":
      return release(book, { lease, caller, owner: request.owner }, request.locks, facts, limits);
    case "lock.downgrade":
      return downgrade(book, { lease, caller, owner: request.owner }, request, facts);
    case "lock.describe":
      return { type: "lock.described", lock: describeLock(book, request.name, facts) };
    case "lock.list":
      return listLocks(book, request);
    default:
      return unknownRequest(request, "locks");
  }
}

/** Each lock once, as a writer if it is wanted as both. */
function inOrder(locks: readonly WantedLock[]): readonly WantedLock[] {
  if (locks.length < 2) return locks;
  const modes = new Map<string, WantedLock>();
  for (const lock of locks) if (modes.get(lock.name)?.mode !== "write") modes.set(lock.name, lock);
  return Array.from(modes.values()).toSorted((one, other) => (one.name < other.name ? -1 : 1));
}

// Acquire

function acquire(book: Book, waiter: Waiter, facts: Facts, limits: Limits): Outcome {
  const refusal = refuseAcquire(book, waiter, limits);
  if (refusal !== null) return { refusal };
  const blocker = book.firstBlocker(waiter, waiter.locks);
  if (blocker === null) return grant(book, waiter, facts);
  return waiter.timeoutMs === 0 ? { type: "lock.busy", blocker } : wait(book, waiter, facts, limits);
}

function refuseAcquire(book: Book, waiter: Waiter, { locksMax }: Limits): Refusal | null {
  const { locks } = waiter;
  const waiting = book.waiter(waiter);
  if (waiting !== undefined) return refuseSecondWait(waiting);
  const refusal = refuseNames(locks) ?? refuseUpgrade(book, waiter, locks);
  if (refusal !== null) return refusal;
  const added = locks.filter(({ name }) => !book.isUsed(name)).length;
  return added > 0 && book.size("locks") + added > locksMax ? refuseTooMany(locksMax) : null;
}

function wait(book: Book, waiter: Waiter, facts: Facts, { queueMax, victim }: Limits): Outcome {
  const { locks, timeoutMs } = waiter;
  const full = locks.find(({ name }) => book.size(`queue ${name}`) >= queueMax);
  if (full !== undefined) return { refusal: refuseFullQueue(full.name, queueMax) };
  // Who holds nothing and comes last keeps nobody from anything.
  const cycle = book.owned(waiter).length === 0 ? null : endDeadlocks(book, waiter, victim, facts);
  if (cycle !== null) return { refusal: refuseDeadlock(cycle) };
  const blocker = book.firstBlocker(waiter, locks);
  if (blocker === null) return grant(book, waiter, facts);
  book.enqueue(waiter);
  if (timeoutMs !== null) book.wake(waitAlarm(waiter), timeoutMs);
  return { type: "lock.queued", blocker };
}

function cancel(book: Book, owner: LockOwner, id: number, facts: Facts): LockAnswer {
  const waiter = book.waiter(owner);
  if (waiter?.id !== id) return { type: "lock.cancelled", wasWaiting: false };
  stopWaiting(book, waiter);
  promote(book, namesOf(waiter.locks), facts);
  return { type: "lock.cancelled", wasWaiting: true };
}

// Release

function release(book: Book, owner: LockOwner, locks: readonly LockToken[], facts: Facts, limits: Limits): Outcome {
  const freed: string[] = [];
  for (const lock of locks) {
    const refusal = refuseToken(book, owner, lock);
    if (refusal !== null) return { refusal };
    if (giveBack(book, owner, lock.name)) freed.push(lock.name);
  }
  promote(book, freed, facts);
  const waiter = freed.length === 0 ? undefined : book.waiter(owner);
  if (waiter !== undefined) lookAgain(book, waiter, facts, limits);
  return { type: "lock.released", freed };
}

/** Whether it was the last time. */
function giveBack(book: Book, owner: LockOwner, name: string): boolean {
  const holder = book.holding(name, owner);
  if (holder !== undefined && holder.count > 1) book.hold(name, { ...holder, count: holder.count - 1 });
  else book.letGo(name, owner);
  return holder?.count === 1;
}

/** Who waits for locks of which it had one, and gives that back, now waits for those who came earlier (LK8). */
function lookAgain(book: Book, waiter: Waiter, facts: Facts, { victim }: Limits): void {
  const cycle = endDeadlocks(book, waiter, victim, facts);
  if (cycle !== null) withdraw(book, waiter, cycle, facts);
}

function downgrade(book: Book, owner: LockOwner, { lock }: Of<"lock.downgrade">, facts: Facts): Outcome {
  const refusal = refuseToken(book, owner, lock);
  if (refusal !== null) return { refusal };
  const holder = book.holding(lock.name, owner);
  const isWanted = book.waiter(owner)?.locks.some(({ name, mode }) => name === lock.name && mode === "write");
  if (holder === undefined || holder.count > 1 || isWanted === true) return { refusal: refuseDowngrade(lock.name) };
  book.hold(lock.name, { ...holder, mode: "read" });
  promote(book, [lock.name], facts);
  return { type: "lock.downgraded" };
}

// Ends and alarms

/** Whatever its owners held or waited for (LK9). */
function endLease(book: Book, lease: string, facts: Facts, { lockDelayMs }: Limits): Book {
  const touched = new Set<string>();
  for (const [, waiter] of book.entries(`waits ${lease}`)) {
    stopWaiting(book, waiter as Waiter);
    for (const { name } of (waiter as Waiter).locks) touched.add(name);
  }
  for (const [owner, names] of book.entries(`owns ${lease}`)) {
    for (const name of names as readonly string[]) {
      loseLock(book, { lease, owner, caller: null }, name, lockDelayMs);
      touched.add(name);
    }
  }
  promote(book, touched, facts);
  return book;
}

function loseLock(book: Book, owner: LockOwner, name: string, lockDelayMs: number): void {
  const holder = book.holding(name, owner);
  if (holder === undefined || lockDelayMs === 0) return book.letGo(name, owner);
  book.expire(name, holder);
  book.wake(`free ${name}`, lockDelayMs);
}

function ring(book: Book, key: string, facts: Facts): Book {
  const rest = key.slice("wait ".length);
  if (key.startsWith("free ")) {
    for (const holder of book.holders(rest)) if (holder.isExpired) book.letGo(rest, holder);
    promote(book, [rest], facts);
    return book;
  }
  const end = rest.indexOf("\n");
  const waiter = book.waiter({ lease: rest.slice(0, end), owner: rest.slice(end + 1), caller: null });
  if (waiter !== undefined) withdraw(book, waiter, "timeout", facts);
  return book;
}
