/** Opens connections that their user keeps, such as one that listens. `Database` lends connections for one statement. */
import type { StateManagerError } from "../errors.js";
import { propertyOf } from "../mishaps.js";
import { Checkout } from "./checkout.js";
import { checkAddress, createPool, type DatabaseOptions } from "./database.js";
import { secretsIn, toStateError } from "./errors.js";
import type { SqlPool } from "./session.js";

export type Address = Pick<DatabaseOptions, "connectionString" | "pool">;

export class Connections {
  readonly #address: Address;
  #ownPool: Promise<SqlPool> | null = null;

  /** @throws InvalidOptionError */
  constructor(address: Address) {
    checkAddress(address);
    this.#address = address;
  }

  /** End the connection with `release(true)`: it has session state that a pool's next user must not get. */
  async open(silenceMs: number): Promise<Checkout> {
    const { pool, connectionString } = this.#address;
    return Checkout.from(pool ?? (await (this.#ownPool ??= createPool(connectionString, Infinity))), silenceMs);
  }

  /** Returns the error with a remedy and without the password. */
  explain(error: unknown): StateManagerError {
    const { pool, connectionString = propertyOf(propertyOf(pool, "options"), "connectionString") } = this.#address;
    return toStateError(error, secretsIn(connectionString));
  }

  async close(): Promise<void> {
    await this.#ownPool?.then((pool) => pool.end()).catch(() => {});
  }
}
