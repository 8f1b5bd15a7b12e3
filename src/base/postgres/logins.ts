/**
 * Takes connections from a pool, and keeps its logins from using up the pool or the server. By default `pg` waits for a
 * login for ever, and it leaves the socket open when a password function throws.
 *
 * PGN1. A failed login closes its socket.
 * PGN2. An overdue login ends while the library waits for the pool. Until then, it is the business of the pool's owner.
 * PGN3. After a failure the library's logins back off. Idle connections and the owner's queries do not wait.
 * PGN4. In a full pool, no later login can overtake the silent ones. So the newest of the library's own logins ends
 *       early to make room for one. The older ones keep their time, because the server may only be slow.
 */
import { propertyOf, textOf } from "../mishaps.js";
import { realClock } from "../time/real-clock.js";
import { type AddressState, stateOfPool } from "./address-state.js";
import { isTooManyConnections } from "./errors.js";
import { LoginBackoff } from "./login-backoff.js";
import { countOf, newestWaiterOf, onLogin, type PgClient, pgClientsOf } from "./pg-internals.js";
import type { SqlConnection, SqlPool } from "./session.js";
import { trackArrivals } from "./silent-connections.js";

/** The time limit of a login, unless the pool has a `connectionTimeoutMillis`. */
export const LOGIN_MS = 10_000;
/** The limit of a login that has received nothing although a later one has succeeded, as after a change in DNS. */
const OVERTAKEN_MS = 2_000;
const CHECK_MS = 250;
/** The pool is full or closed, so it has tried no login. */
const NO_LOGIN = /timeout exceeded when trying to connect|after calling end/;

interface Request {
  readonly sinceMs: number;
  /** Its entry in the pool's queue, if it had to wait there. */
  waiter?: unknown;
}

const byPool = new WeakMap<SqlPool, Logins>();

export function loginsOf(pool: SqlPool): Logins {
  const known = byPool.get(pool);
  if (known !== undefined) return known;
  const logins = new Logins(pool);
  byPool.set(pool, logins);
  return logins;
}

class Logins {
  readonly #pool: SqlPool;
  readonly #state: AddressState;
  readonly #backoff = new LoginBackoff();
  /** The library's requests that the pool has not answered, oldest first. */
  readonly #requests = new Set<Request>();
  /** The clients that are logging in for those requests, oldest first. */
  readonly #ownLogins = new Set<PgClient>();
  #isCallingPool = false;

  constructor(pool: SqlPool) {
    this.#pool = pool;
    this.#state = stateOfPool(pool);
    this.watch(pool);
  }

  /** Watches the logins of a pool of `pg`. Call it for each one that this pool consists of. */
  watch(pool: SqlPool): void {
    onLogin(pool, (client, waiter) => {
      const isOwn = this.#isCallingPool || Array.from(this.#requests).some((request) => request.waiter === waiter);
      if (isOwn) this.#ownLogins.add(client);
      this.#watchLogin(client);
    });
    for (const client of pgClientsOf(pool)) {
      if (client.processID !== null) trackArrivals(client);
    }
  }

  connect(): Promise<SqlConnection> {
    if (!this.#backoff.isActive || this.#hasIdleConnection) return this.#request();
    const attempt = (): Promise<SqlConnection> => this.#request();
    return this.#backoff.run(attempt, () => this.connect()); // PGN3
  }

  get #hasIdleConnection(): boolean {
    return countOf(this.#pool, "idleCount") > countOf(this.#pool, "waitingCount");
  }

  async #request(): Promise<SqlConnection> {
    const request: Request = { sinceMs: realClock.now() };
    const needsLogin = !this.#hasIdleConnection;
    this.#requests.add(request);
    try {
      const connection = await this.#callPool(request);
      if (needsLogin) this.#backoff.reset();
      return connection;
    } catch (error) {
      if (!NO_LOGIN.test(textOf(error))) this.#failed(error);
      throw error;
    } finally {
      this.#requests.delete(request);
    }
  }

  /** The pool either starts a login during this call, or queues the request. */
  #callPool(request: Request): Promise<SqlConnection> {
    const previous = newestWaiterOf(this.#pool);
    this.#isCallingPool = true;
    try {
      return this.#pool.connect();
    } finally {
      this.#isCallingPool = false;
      const newest = newestWaiterOf(this.#pool);
      if (newest !== previous) request.waiter = newest;
    }
  }

  #failed(error: unknown): void {
    // `ServerLimit` paces the logins to a full server.
    if (isTooManyConnections(error)) this.#backoff.reset();
    else this.#backoff.failed(error);
    this.#state.reportLogin(error);
  }

  #watchLogin(client: PgClient): void {
    const { connection } = client;
    const startedAtMs = realClock.now();
    let checks = 0;
    const timer = setInterval(() => this.#endIfOverdue(client, startedAtMs, ++checks), CHECK_MS).unref();
    const forget = (): void => {
      clearInterval(timer);
      this.#ownLogins.delete(client);
    };
    const close = (): void => {
      forget();
      connection.stream.destroy(); // PGN1
    };
    const failures = ["error", "errorMessage", "end"];
    for (const event of failures) connection.on(event, close);
    client.once("connect", () => {
      forget();
      for (const event of failures) connection.off(event, close);
      trackArrivals(client);
      this.#state.loggedInAtMs = Math.max(this.#state.loggedInAtMs, startedAtMs);
      this.#state.reportLogin(null);
    });
  }

  /** It counts checks instead of time, because a blocked event loop receives nothing either. */
  #mustMakeRoom(client: PgClient, checks: number): boolean {
    const isSilent = client.connection.stream.bytesRead === 0 && checks * CHECK_MS >= OVERTAKEN_MS;
    const isNewest = this.#ownLogins.size > 1 && Array.from(this.#ownLogins).at(-1) === client;
    return isSilent && isNewest && countOf(this.#pool, "waitingCount") > 0; // PGN4
  }

  #endIfOverdue(client: PgClient, startedAtMs: number, checks: number): void {
    const { stream } = client.connection;
    const nowMs = realClock.now();
    const [oldest] = this.#requests;
    if (oldest === undefined || nowMs - oldest.sinceMs < CHECK_MS) return; // PGN2
    const isOvertaken = stream.bytesRead === 0 && this.#state.loggedInAtMs > startedAtMs + CHECK_MS;
    const hasOwnLimit = Number(propertyOf(propertyOf(this.#pool, "options"), "connectionTimeoutMillis")) > 0;
    if (hasOwnLimit && !isOvertaken) return;
    const limitMs = isOvertaken || this.#mustMakeRoom(client, checks) ? OVERTAKEN_MS : LOGIN_MS;
    if (nowMs - startedAtMs < limitMs) return;
    stream.destroy(new Error(`the login has reached its timeout of ${limitMs} ms`));
  }
}
