/**
 * Bounds how many connections of a pool the library's own work uses, so that one stays free for heartbeats.
 *
 * A free connection goes to the user that holds the fewest. Otherwise, while commits are slow, each of the backlog's
 * reads would wait behind all the commits of actors and workflows.
 */
import { LinkedSet } from "../linked-map.js";
import type { Settlers } from "../async/settlers.js";
import { propertyOf } from "../mishaps.js";
import type { SqlPool } from "./session.js";

/** The default of `pg`. It is the size of our own pools, and is assumed for a pool that does not reveal its size. */
export const POOL_SIZE = 10;

const byPool = new WeakMap<SqlPool, ConnectionLimit>();

/** Returns the limit that all users of the application's pool share, or a new one for a pool of our own. */
export function limitOf(pool: SqlPool | undefined): ConnectionLimit {
  if (pool === undefined) return new ConnectionLimit(POOL_SIZE - 1);
  const limit = byPool.get(pool) ?? new ConnectionLimit(Math.max(1, sizeOf(pool) - 1));
  byPool.set(pool, limit);
  return limit;
}

export function sizeOf(pool: SqlPool): number {
  return Number(propertyOf(propertyOf(pool, "options"), "max")) || POOL_SIZE;
}

export class ConnectionLimit {
  readonly max: number;
  /** By user, in the order of their turns. */
  readonly #waiters = new Map<object, LinkedSet<Settlers>>();
  readonly #held = new WeakMap<object, number>();
  readonly #stalled = new Set<object>();
  #taken = 0;
  #reserved = 0;

  constructor(max: number) {
    this.max = max;
  }

  /** Resolves when the caller may check out a connection. Call `release` afterwards. */
  async acquire(user: object = this): Promise<void> {
    if (this.#taken < this.#capacity) return this.#count(user, 1);
    const waiters = this.#waiters.get(user) ?? new LinkedSet();
    this.#waiters.set(user, waiters);
    await new Promise<void>((resolve, reject) => waiters.add({ resolve, reject }));
  }

  release(user: object = this): void {
    this.#count(user, -1);
    this.#admit();
  }

  /** Takes a connection that is kept, such as one that listens, from work's share, until the result is called. */
  reserve(): () => void {
    this.#reserved += 1;
    return () => {
      this.#reserved -= 1;
      this.#admit();
    };
  }

  /** Records whether some of an owner's reservations are sessions that the server keeps in a stalled commit. */
  setStalled(owner: object, isStalled: boolean): void {
    if (isStalled) this.#stalled.add(owner);
    else this.#stalled.delete(owner);
  }

  /** Whether stalled commits have used up work's share. */
  get isStalled(): boolean {
    return this.#stalled.size > 0 && this.#reserved >= this.max;
  }

  #admit(): void {
    while (this.#taken < this.#capacity && this.#waiters.size > 0) {
      const [user, waiters] = [...this.#waiters].reduce((least, each) =>
        this.#heldBy(each[0]) < this.#heldBy(least[0]) ? each : least,
      );
      const waiter = waiters.first as Settlers;
      waiters.delete(waiter);
      this.#waiters.delete(user);
      if (waiters.size > 0) this.#waiters.set(user, waiters);
      this.#count(user, 1);
      waiter.resolve();
    }
  }

  #heldBy(user: object): number {
    return this.#held.get(user) ?? 0;
  }

  #count(user: object, change: 1 | -1): void {
    this.#taken += change;
    this.#held.set(user, this.#heldBy(user) + change);
  }

  get #capacity(): number {
    return Math.max(1, this.max - this.#reserved);
  }

  /** Fails all waiting callers, so that an outage costs them one connect timeout and not one each. */
  rejectWaiting(error: unknown): void {
    for (const waiters of this.#waiters.values()) {
      for (const waiter of waiters) waiter.reject(error);
    }
    this.#waiters.clear();
  }
}
