/**
 * A pool over the hosts of one cluster, which `pg` does not offer. It lends connections to a server that accepts writes,
 * as libpq does with `target_session_attrs=read-write`, and stays with that server until it fails.
 */
import { codeOf } from "../mishaps.js";
import { isTooManyConnections, isWrongLogin } from "./errors.js";
import { queryJson, type SqlConnection, type SqlPool } from "./session.js";
import { within } from "./within.js";

/** The part of a `Pool` of `pg` that `Checkout` and `ServerLimit` look for. */
export interface HostPool extends SqlPool {
  readonly totalCount: number;
  readonly idleCount: number;
  on(event: "error" | "acquire", listener: (subject: unknown) => void): unknown;
}

const READ_ONLY = "25006";

export class FailoverPool implements HostPool {
  /** Those of each host's pool, with the URL of all hosts. */
  readonly options: object;
  readonly #pools: readonly HostPool[];
  readonly #checkMs: number;
  readonly #writable = new WeakSet<SqlConnection>();
  #current: HostPool;

  /** `checkMs` limits the statement that asks a new connection whether it can write. */
  constructor(pools: readonly HostPool[], options: object, checkMs: number) {
    this.options = options;
    this.#pools = pools;
    this.#checkMs = checkMs;
    this.#current = pools[0] as HostPool;
  }

  get totalCount(): number {
    return this.#current.totalCount;
  }

  get idleCount(): number {
    return this.#current.idleCount;
  }

  on(event: "error" | "acquire", listener: (subject: unknown) => void): void {
    for (const pool of this.#pools) pool.on(event, listener);
  }

  async connect(): Promise<SqlConnection> {
    const errors: unknown[] = [];
    for (const pool of new Set([this.#current, ...this.#pools])) {
      try {
        const connection = await this.#connectTo(pool);
        this.#current = pool;
        return connection;
      } catch (error) {
        errors.push(error);
      }
    }
    // A standby's answer says nothing about why the primary cannot be used.
    const reasons = errors.filter((error) => codeOf(error) !== READ_ONLY);
    throw reasons.find(isTooManyConnections) ?? reasons.find(isWrongLogin) ?? reasons[0] ?? errors[0];
  }

  async end(): Promise<void> {
    await Promise.all(this.#pools.map((pool) => pool.end()));
  }

  async #connectTo(pool: HostPool): Promise<SqlConnection> {
    const connection = await pool.connect();
    if (this.#writable.has(connection)) return connection;
    try {
      await this.#checkWritable(connection);
    } catch (error) {
      connection.release(true);
      throw error;
    }
    this.#writable.add(connection);
    return connection;
  }

  async #checkWritable(connection: SqlConnection): Promise<void> {
    const statement = "select to_json(current_setting('transaction_read_only') = 'off')::text as json";
    const late = (): Error => new Error(`the server did not answer within ${this.#checkMs} ms`);
    const [isWritable] = await within(queryJson<boolean>(connection, statement), this.#checkMs, undefined, late);
    if (isWritable !== true) throw Object.assign(new Error("no host of the URL accepts writes"), { code: READ_ONLY });
  }
}
