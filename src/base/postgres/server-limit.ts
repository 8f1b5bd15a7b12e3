/**
 * Keeps the users of one pool within the connections that the server grants, which may be fewer than the pool's size.
 * Call `connect` instead of the pool's, and `released` after giving each connection back.
 *
 * PGL1. A caller that the server has no connection for waits for one that the pool has. Heartbeats go first.
 * PGL2. From a rejection until the burst ends, the pool tries one more connection a second, and so spares the server logins.
 * PGL3. A pool without any connection gets one from another pool of this process, which closes it. Otherwise a burst of
 *       work could lock out the log or the listener for as long as it lasts. If that does not help, its callers fail.
 */
import type { Settlers } from "../async/settlers.js";
import { isTooManyConnections } from "./errors.js";
import { KeptConnection } from "./kept-connection.js";
import { loginsOf } from "./logins.js";
import { countOf } from "./pg-internals.js";
import type { SqlConnection, SqlPool } from "./session.js";

/** One caller's wait for a connection. */
export interface ConnectRequest {
  readonly isUrgent: boolean;
  /** The caller sets it once it no longer waits. */
  isAbandoned: boolean;
}

const GROWTH_MS = 1_000;
/** The wait while no connection is lent, so that none will come back. */
const RETRY_MS = 100;
/** Logins at the same moment count against each other, and a closed connection counts until its process has exited. */
const ATTEMPTS_WITHOUT_CONNECTION = 3;

const byPool = new WeakMap<SqlPool, ServerLimit>();
const all = new Set<WeakRef<ServerLimit>>();
const collected = new FinalizationRegistry<WeakRef<ServerLimit>>((reference) => all.delete(reference));

export function serverLimitOf(pool: SqlPool): ServerLimit {
  const known = byPool.get(pool);
  if (known !== undefined) return known;
  const limit = new ServerLimit(pool);
  const reference = new WeakRef(limit);
  byPool.set(pool, limit);
  all.add(reference);
  collected.register(limit, reference);
  return limit;
}

export class ServerLimit {
  readonly #pool: SqlPool;
  readonly #source: Pick<SqlPool, "connect">;
  readonly #waiters: Settlers[] = [];
  /** Connections that are lent or being opened. */
  #taken = 0;
  #capacity = Infinity;
  #growth: NodeJS.Timeout | undefined;
  #rejection: unknown;

  constructor(pool: SqlPool) {
    this.#pool = pool;
    // A kept connection logs in through the pool behind it.
    this.#source = pool instanceof KeptConnection ? pool : loginsOf(pool);
  }

  /** The server's error that makes callers wait, or undefined. */
  get rejection(): unknown {
    return this.#rejection;
  }

  async connect(request: ConnectRequest): Promise<SqlConnection> {
    let attemptsWithoutConnection = 0;
    for (let isFirst = true; ; isFirst = false) {
      if (this.#taken < this.#capacity) this.#taken += 1;
      else await this.#turn(request.isUrgent || !isFirst); // PGL1
      try {
        if (request.isAbandoned) throw new Error("the caller no longer waits for a connection");
        return await this.#source.connect();
      } catch (error) {
        if (!isTooManyConnections(error)) {
          this.released();
          throw error;
        }
        this.#rejected(error);
        if (this.#taken > 0 || this.#open > 0) continue;
        attemptsWithoutConnection += 1;
        if (attemptsWithoutConnection === 1) this.#askOthers(); // PGL3
        if (attemptsWithoutConnection < ATTEMPTS_WITHOUT_CONNECTION) continue;
        this.#failWaiters(error);
        throw error;
      }
    }
  }

  released(): void {
    this.#taken -= 1;
    this.#admit();
  }

  /** It includes the connections that the pool's owner uses. */
  get #open(): number {
    return countOf(this.#pool, "totalCount");
  }

  #turn(isUrgent: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      if (isUrgent) this.#waiters.unshift({ resolve, reject });
      else this.#waiters.push({ resolve, reject });
      this.#growth?.ref();
    });
  }

  #admit(): void {
    while (this.#waiters.length > 0 && this.#taken < this.#capacity) {
      this.#taken += 1;
      this.#waiters.shift()?.resolve();
    }
  }

  #rejected(error: unknown): void {
    this.#taken -= 1;
    this.#rejection = error;
    this.#setCapacity(this.#taken + countOf(this.#pool, "idleCount"));
  }

  #failWaiters(error: unknown): void {
    for (const waiter of this.#waiters.splice(0)) waiter.reject(error);
    this.#setCapacity(Infinity);
  }

  #setCapacity(capacity: number): void {
    clearTimeout(this.#growth);
    this.#capacity = capacity;
    if (capacity === Infinity) this.#rejection = undefined;
    this.#admit();
    if (capacity === Infinity) return;
    const next = capacity > this.#taken ? Infinity : capacity + 1;
    this.#growth = setTimeout(() => this.#setCapacity(next), capacity === 0 ? RETRY_MS : GROWTH_MS); // PGL2
    if (this.#waiters.length === 0) this.#growth.unref();
  }

  /** The largest pool gives, and keeps at least one connection. */
  #askOthers(): void {
    const others = Array.from(all).flatMap((reference) => reference.deref() ?? []);
    const [largest] = others.toSorted((one, other) => other.#open - one.#open);
    if (largest !== undefined && largest.#open > 1) largest.#closeOne().catch(() => {});
  }

  async #closeOne(): Promise<void> {
    const connection = await this.connect({ isUrgent: true, isAbandoned: false });
    connection.on("error", () => {});
    const others = this.#open - 1;
    connection.release(true);
    this.#taken -= 1;
    this.#setCapacity(others);
  }
}
