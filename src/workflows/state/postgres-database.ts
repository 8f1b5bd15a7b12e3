/** The connections to PostgreSQL: made when they are needed first, to a schema that is up to date. */
import { InvalidOptionError, StateManagerError } from "../../errors.js";
import { codeOf, textOf } from "../../mishaps.js";
import { flag, withMethods } from "../../option-checks.js";
import { text } from "../../services/client/request-checks.js";
import { migrate, missingMigrations } from "./postgres-schema.js";
import type { SqlSession } from "./state-manager.js";

export interface SqlConnection extends SqlSession {
  release(isBroken?: boolean): void;
  on(event: "error", listener: () => void): unknown;
  off(event: "error", listener: () => void): unknown;
}

/** A `Pool` of `pg`. */
export interface SqlPool {
  connect(): Promise<SqlConnection>;
  end(): Promise<void>;
}

export interface DatabaseOptions {
  /** Such as `postgresql://localhost/shop`. @default what PGHOST, PGDATABASE and the like say */
  readonly connectionString?: string;
  /** Your own instead, which stays open. @default one of 10 connections */
  readonly pool?: SqlPool;
  /** Of the tables: lowercase letters, digits and `_`. @default "fractal_tree" */
  readonly schema?: string;
  /** Makes and updates the tables at the first use. Without it a deployment calls `migrate()`. @default true */
  readonly autoMigrate?: boolean;
}

const CONNECT_MS = 10_000;
const SILENCE_MIN_MS = 30_000;

const REMEDIES: Readonly<Record<string, string>> = {
  "28000": "check the user in the connection string, and pg_hba.conf",
  "28P01": "check user and password in the connection string",
  "3D000": "create the database, or name another one",
  "42501": "grant the right to this user, or call migrate() as one who has it",
  "25006": "connect to the primary, not to a standby",
  ERR_MODULE_NOT_FOUND: "run npm install pg",
};

const ignore = (): void => {};

export class Database {
  /** Quoted. */
  readonly schema: string;
  /** After so long a statement without an answer is given up, and so is a transaction without a statement. */
  readonly silenceMs: number;
  readonly #options: DatabaseOptions;
  #pool: Promise<SqlPool> | null = null;
  #opening: Promise<void> | null = null;
  #closing: Promise<void> | null = null;

  constructor(options: DatabaseOptions, writeTimeoutMs: number) {
    const { connectionString, pool, schema = "fractal_tree", autoMigrate = true } = options;
    if (!/^[a-z_][a-z\d_]{0,62}$/.test(text("schema", schema)))
      throw new InvalidOptionError("schema", schema, "1 to 63 lowercase letters, digits or _");
    if (pool !== undefined) withMethods("pool", pool, ["connect"]);
    if (connectionString !== undefined) text("connectionString", connectionString);
    if (pool !== undefined && connectionString !== undefined)
      throw new InvalidOptionError("pool", pool, "left out beside connectionString");
    this.silenceMs = Math.min(Math.max(SILENCE_MIN_MS, writeTimeoutMs + 1_000), 2 ** 31 - 1);
    this.schema = `"${schema}"`;
    this.#options = { ...options, autoMigrate: flag("autoMigrate", autoMigrate) };
  }

  /** One that failed is tried anew. */
  open(): Promise<void> {
    return (this.#opening ??= this.#connected((session) => this.#check(session)).catch((error: unknown) => {
      this.#opening = null;
      throw error;
    }));
  }

  migrate(): Promise<void> {
    return this.#connected((session) => migrate(session, this.schema));
  }

  async rows<Row>(statement: string, values: unknown[] = []): Promise<readonly Row[]> {
    return (await this.use((session) => session.query(statement, values))).rows as readonly Row[];
  }

  async use<Result>(work: (session: SqlSession) => Promise<Result>): Promise<Result> {
    await this.open();
    return this.#connected(work);
  }

  async close(): Promise<void> {
    await (this.#closing ??= this.#pool?.then((pool) => pool.end(), ignore) ?? Promise.resolve());
  }

  async #check(session: SqlSession): Promise<void> {
    const missing = await missingMigrations(session, this.schema);
    if (missing === 0) return;
    if (this.#options.autoMigrate === true) return migrate(session, this.schema);
    throw new StateManagerError(
      `the schema ${this.schema} is ${missing} migrations behind`,
      "call migrate() of postgresState once, or leave autoMigrate on; if the tables should be there, check the names of database and schema",
    );
  }

  /** After an error the connection is closed, which ends whatever transaction it has. */
  async #connected<Result>(work: (session: SqlSession) => Promise<Result>): Promise<Result> {
    if (this.#closing !== null)
      throw new StateManagerError("the PostgreSQL state is closed", "close it after the nodes that use it");
    let connection: SqlConnection | undefined;
    try {
      connection = await (this.#options.pool ?? (await (this.#pool ??= this.#createPool()))).connect();
      connection.on("error", ignore); // the next statement tells
      const result = await work(connection);
      connection.off("error", ignore);
      connection.release();
      return result;
    } catch (error) {
      connection?.release(true);
      if (error instanceof StateManagerError) throw error;
      const remedy =
        REMEDIES[codeOf(error)] ?? "check that the server runs, and that the connection string leads to it";
      throw new StateManagerError(
        `PostgreSQL cannot be used: ${textOf(error instanceof AggregateError ? error.errors[0] : error)}`,
        remedy,
        error,
      );
    }
  }

  async #createPool(): Promise<SqlPool> {
    const { default: pg } = await import("pg");
    const { connectionString } = this.#options;
    const limits = {
      connectionTimeoutMillis: CONNECT_MS,
      query_timeout: this.silenceMs,
      keepAlive: true,
      allowExitOnIdle: true,
    };
    return new pg.Pool({ connectionString, fallback_application_name: "fractal-tree", ...limits }).on("error", ignore);
  }
}
