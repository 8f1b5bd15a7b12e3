/**
 * Keeps one connection of a user's pool for heartbeats. Leaving one free is not enough: the user's own queries can take
 * it, and hold the whole pool for longer than a lease.
 */
import type { Settlers } from "../async/settlers.js";
import { shareState, stateOfPool } from "./address-state.js";
import { clientTimeoutOf, setClientTimeout } from "./client-timeout.js";
import { loginsOf } from "./logins.js";
import type { SqlConnection, SqlPool } from "./session.js";

const byPool = new WeakMap<SqlPool, { readonly kept: KeptConnection; users: number }>();

/** Keeps a connection from the next heartbeat until `close`. All callers with one pool share it. Call `close` once. */
export function keepConnection(pool: SqlPool): { close(): Promise<void> } {
  const entry = byPool.get(pool) ?? { kept: new KeptConnection(pool), users: 0 };
  byPool.set(pool, entry);
  setClientTimeout(entry.kept, clientTimeoutOf(pool));
  shareState(entry.kept, stateOfPool(pool));
  entry.users += 1;
  return {
    close: async () => {
      if (--entry.users > 0) return;
      byPool.delete(pool);
      await entry.kept.end();
    },
  };
}

/** Returns the pool from which heartbeats take their connection. */
export function heartbeatPoolOf(pool: SqlPool): SqlPool {
  return byPool.get(pool)?.kept ?? pool;
}

/** While the kept connection is in use, a caller gets that one or another of the pool, whichever is free first. */
export class KeptConnection implements SqlPool {
  readonly #pool: SqlPool;
  readonly #waiters: Settlers<SqlConnection>[] = [];
  #idle: SqlConnection | null = null;
  /** Requests that wait in the pool. */
  #requests = 0;
  #isEnded = false;

  constructor(pool: SqlPool) {
    this.#pool = pool;
  }

  connect(): Promise<SqlConnection> {
    const idle = this.#takeIdle();
    if (idle !== null) return Promise.resolve(this.#lend(idle));
    return new Promise((resolve, reject) => {
      if (this.#waiters.push({ resolve, reject }) > this.#requests) void this.#request();
    });
  }

  /** Returns the connection to the pool, which stays open. */
  end(): Promise<void> {
    this.#isEnded = true;
    this.#takeIdle()?.release();
    return Promise.resolve();
  }

  async #request(): Promise<void> {
    this.#requests += 1;
    try {
      this.#offer(await loginsOf(this.#pool).connect());
    } catch (error) {
      if (this.#waiters.length >= this.#requests) this.#waiters.shift()?.reject(error);
    }
    this.#requests -= 1;
  }

  #offer(connection: SqlConnection): void {
    const waiter = this.#waiters.shift();
    if (waiter !== undefined) return waiter.resolve(this.#lend(connection));
    if (this.#isEnded || this.#idle !== null) return connection.release();
    this.#idle = connection;
    connection.on("error", this.#dropIdle);
  }

  #lend(connection: SqlConnection): SqlConnection & { readonly kept: SqlConnection } {
    return {
      kept: connection,
      query: (text, values) => connection.query(text, values),
      on: (event, listener) => connection.on(event, listener),
      off: (event, listener) => connection.off(event, listener),
      release: (isBroken) => (isBroken === true ? connection.release(true) : this.#offer(connection)),
    };
  }

  #takeIdle(): SqlConnection | null {
    const idle = this.#idle;
    this.#idle = null;
    idle?.off("error", this.#dropIdle);
    return idle;
  }

  readonly #dropIdle = (): void => this.#takeIdle()?.release(true);
}
