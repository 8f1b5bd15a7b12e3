/**
 * Who holds which lock and who waits for it, in tables of which each change has the same size:
 *
 * `locks` has each lock that is held or waited for, `held <lock>` its holders, `queue <lock>` who waits for it;
 * `owns <lease>` says which locks each owner of a client holds, `waits <lease>` what it waits for.
 */
import { Draft } from "../state/draft.js";
import type { LockBlocker, LockHolder, LockMode, LockNotice, LockOwner, WantedLock } from "./requests.js";

/** Whoever waits, waits in the queue of each lock that it wants. */
export interface Waiter extends LockOwner {
  readonly id: number;
  readonly locks: readonly WantedLock[];
  readonly sinceMs: number;
  readonly timeoutMs: number | null;
}

export interface Place extends LockOwner {
  readonly mode: LockMode;
  readonly sinceMs: number;
}

export function isSame(one: LockOwner, other: LockOwner): boolean {
  return one.lease === other.lease && one.owner === other.owner;
}

export function isConflict(one: LockMode, other: LockMode): boolean {
  return one === "write" || other === "write";
}

/** Leases are named by their host, without line breaks. */
function keyOf({ lease, owner }: LockOwner): string {
  return `${lease}\n${owner}`;
}

export class Book extends Draft<LockNotice> {
  /** Whether the lock has a holder or a waiter. Most have neither, and then their own tables need not be read. */
  isUsed(name: string): boolean {
    return this.get("locks", name) !== undefined;
  }

  *holders(name: string): Iterable<LockHolder> {
    for (const [, holder] of this.entries(`held ${name}`)) yield holder as LockHolder;
  }

  *queue(name: string): Iterable<Place> {
    for (const [, place] of this.entries(`queue ${name}`)) yield place as Place;
  }

  holding(name: string, owner: LockOwner): LockHolder | undefined {
    return this.isUsed(name) ? (this.get(`held ${name}`, keyOf(owner)) as LockHolder | undefined) : undefined;
  }

  /** Returns the owner's place in the lock's queue. */
  place(name: string, owner: LockOwner): Place | undefined {
    return this.get(`queue ${name}`, keyOf(owner)) as Place | undefined;
  }

  /** The names of the locks that it holds. */
  owned(owner: LockOwner): readonly string[] {
    return (this.get(`owns ${owner.lease}`, owner.owner) as readonly string[] | undefined) ?? [];
  }

  waiter(owner: LockOwner): Waiter | undefined {
    return this.get(`waits ${owner.lease}`, owner.owner) as Waiter | undefined;
  }

  /** Who keeps the owner from the lock: whoever holds it, and who came earlier, if they cannot have it together (LK2). */
  *blockers(owner: LockOwner, lock: WantedLock): Iterable<LockBlocker> {
    const { name, mode } = lock;
    if (this.holding(name, owner) !== undefined) return;
    yield* this.#holdersAgainst(lock);
    for (const place of this.queue(name)) {
      if (isSame(place, owner)) return;
      if (isConflict(place.mode, mode)) yield toBlocker(name, place, false);
    }
  }

  /** All holders have one mode (LK1). */
  *#holdersAgainst({ name, mode }: WantedLock): Iterable<LockBlocker> {
    for (const holder of this.holders(name)) {
      if (!isConflict(holder.mode, mode)) return;
      yield toBlocker(name, holder, true);
    }
  }

  firstBlocker(owner: LockOwner, locks: readonly WantedLock[]): LockBlocker | null {
    for (const lock of locks) {
      if (this.isUsed(lock.name)) for (const blocker of this.blockers(owner, lock)) return blocker;
    }
    return null;
  }

  /** Whether a waiter can have all that it wants if nobody is before it in the queue of `next`. */
  isFree(waiter: Waiter, next: string): boolean {
    for (const lock of waiter.locks) {
      const isNext = lock.name === next && this.holding(next, waiter) === undefined;
      const blockers = isNext ? this.#holdersAgainst(lock) : this.blockers(waiter, lock);
      for (const _ of blockers) return false;
    }
    return true;
  }

  hold(name: string, holder: LockHolder): void {
    const owned = this.owned(holder);
    if (!owned.includes(name)) this.set(`owns ${holder.lease}`, holder.owner, [...owned, name]);
    if (!this.isUsed(name)) this.set("locks", name, true);
    this.set(`held ${name}`, keyOf(holder), holder);
  }

  letGo(name: string, owner: LockOwner): void {
    this.disown(name, owner);
    this.delete(`held ${name}`, keyOf(owner));
    this.#forgetUnused(name);
  }

  /** The lease has ended, and the lock delay keeps others from the lock. */
  expire(name: string, holder: LockHolder): void {
    this.disown(name, holder);
    this.set(`held ${name}`, keyOf(holder), { ...holder, isExpired: true });
  }

  disown(name: string, owner: LockOwner): void {
    const rest = this.owned(owner).filter((each) => each !== name);
    this.set(`owns ${owner.lease}`, owner.owner, rest.length === 0 ? undefined : rest);
  }

  enqueue(waiter: Waiter): void {
    const { lease, owner, caller, sinceMs } = waiter;
    this.set(`waits ${lease}`, owner, waiter);
    for (const { name, mode } of waiter.locks) {
      if (!this.isUsed(name)) this.set("locks", name, true);
      this.set(`queue ${name}`, keyOf(waiter), { lease, owner, caller, mode, sinceMs } satisfies Place);
    }
  }

  dequeue(waiter: Waiter): void {
    this.delete(`waits ${waiter.lease}`, waiter.owner);
    for (const { name } of waiter.locks) {
      this.delete(`queue ${name}`, keyOf(waiter));
      this.#forgetUnused(name);
    }
  }

  #forgetUnused(name: string): void {
    if (this.size(`held ${name}`) + this.size(`queue ${name}`) === 0) this.delete("locks", name);
  }
}

function toBlocker(lock: string, { lease, owner, caller, sinceMs }: Place, isHolder: boolean): LockBlocker {
  return { lock, lease, owner, caller, isHolder, sinceMs };
}
