/** Opens connections that their user keeps, such as one that listens. `Database` lends connections for one statement. */
import { InvalidOptionError, type StateManagerError } from "../errors.js";
import { Checkout } from "./checkout.js";
import { limitOf, sizeOf } from "./connection-limit.js";
import { checkAddress, createPool, type DatabaseOptions, explainError } from "./database.js";
import type { SqlPool } from "./session.js";

export type Address = Pick<DatabaseOptions, "connectionString" | "pool">;

/** One connection is kept, and everything else needs another. */
const POOL_SIZE_MIN = 2;

export class Connections {
  readonly #address: Address;
  /** Without the reservation, the kept connection would be the one that work leaves free for heartbeats. */
  readonly #endReservation: () => void;
  readonly #clientTimeoutMs: number | undefined;
  #ownPool: Promise<SqlPool> | null = null;

  /** @throws InvalidOptionError */
  constructor(address: Address, clientTimeoutMs?: number) {
    checkAddress(address);
    const { pool } = address;
    if (pool !== undefined && sizeOf(pool) < POOL_SIZE_MIN)
      throw new InvalidOptionError(
        "pool.max",
        sizeOf(pool),
        `at least ${POOL_SIZE_MIN}, because one connection listens`,
      );
    this.#address = address;
    this.#clientTimeoutMs = clientTimeoutMs;
    this.#endReservation = limitOf(pool).reserve();
  }

  /** End the connection with `release(true)`: it has session state that a pool's next user must not get. */
  async open(silenceMs: number): Promise<Checkout> {
    const { pool, connectionString } = this.#address;
    if (pool !== undefined) return Checkout.from(pool, silenceMs);
    this.#ownPool ??= createPool(connectionString, Infinity, this.#clientTimeoutMs);
    return Checkout.from(await this.#ownPool, silenceMs);
  }

  /** Returns the error with a remedy and without the password. */
  explain(error: unknown): StateManagerError {
    return explainError(error, this.#address);
  }

  /** Call it once. */
  async close(): Promise<void> {
    this.#endReservation();
    await this.#ownPool?.then((pool) => pool.end()).catch(() => {});
  }
}
