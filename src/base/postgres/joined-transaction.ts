/**
 * Checks a transaction that the application has begun and will end, and runs the library's statements in it.
 *
 * JT1. No check raises an error in the server, so a rejected transaction stays usable. A savepoint would not do: its
 *      rollback also undoes what the application has written meanwhile.
 * JT2. Nothing is written to another database, or once the transaction has ended.
 * JT3. The statements for one transaction run one at a time, in the order of the calls.
 * JT4. A result travels as text behind a prefix, so that a database library takes it for no JSON, number or date. One
 *      that parses JSON may also rename its keys and convert its values, which cannot be undone.
 */
import { randomUUID } from "node:crypto";
import { InvalidOptionError, StateManagerError, WaitTimeoutError, WrongStateError } from "../errors.js";
import { propertyOf } from "../mishaps.js";
import type { Database } from "./database.js";
import { type DatabaseIdentity, hasSameName, IDENTITY, isSameIdentity } from "./identity.js";
import type { Ledger } from "./migrations.js";
import { queryJson, type SqlSession } from "./session.js";
import { within } from "./within.js";

export interface TransactionNeeds {
  /** By table, the privilege that the transaction's role must have. */
  readonly tables: Readonly<Record<string, "select" | "insert">>;
  /** A function that a later migration than that of the tables creates. */
  readonly routine?: string;
  /** Instead of `routine`: one that the caller can do without. It is used only if it exists, and the role may execute it. */
  readonly optionalRoutine?: string;
  /** Applied on the library's own connection if one of the tables or the function is missing. */
  readonly ledger: Ledger;
}

/**
 * Runs statements for `queryJson`. Pass values as strings and cast them from text (`$1::text::json`): database libraries
 * convert other types differently.
 */
export interface JoinedTransaction extends SqlSession {
  readonly hasOptionalRoutine: boolean;
  /**
   * Runs a statement as `queryJson` does. The statement must write and return nothing unless the SQL condition `isOpen`
   * holds, and at least one row if it does (JT2). @throws WrongStateError if the transaction has ended
   */
  write<Row>(statementOf: (isOpen: string) => string, values: readonly unknown[]): Promise<Row[]>;
}

interface Inspection {
  readonly identity: DatabaseIdentity;
  /** Names the transaction. The first inspection sets it. */
  readonly marker: string;
  readonly isReadOnly: boolean;
  /** Whether the role may execute the needed function; null if that does not exist. */
  readonly mayExecute: boolean | null;
  /** For each needed table that exists, whether the role has the privilege. */
  readonly tables: Readonly<Record<string, boolean>> | null;
}

const MARKER = "current_setting('fractal_tree.transaction', true)";

const RESULT_PREFIX = "json:";

const INSPECTION = `select json_build_object(
  'identity', ${IDENTITY},
  'marker', coalesce(nullif(${MARKER}, ''), set_config('fractal_tree.transaction', $1::text, true)),
  'isReadOnly', current_setting('transaction_read_only')::boolean,
  'mayExecute', (
    select bool_and(has_function_privilege(p.oid, 'execute')) from pg_namespace n, pg_proc p
    where n.nspname = $2::text::name and p.pronamespace = n.oid and p.proname = $4::text::name),
  'tables', (
    select json_object_agg(t.key, has_schema_privilege(n.oid, 'usage') and has_table_privilege(c.oid, t.value))
    from json_each_text($3::text::json) t, pg_namespace n, pg_class c
    where n.nspname = $2::text::name and c.relnamespace = n.oid and c.relname = t.key::name))::text as json`;

/** Transactions that wait here may hold all connections of a shared pool, so the waits for a connection are bounded. */
const IDENTIFY_MS = 2_000;
const MIGRATE_MS = 10_000;

const queues = new WeakMap<SqlSession, Promise<unknown>>();

interface InspectedDatabase extends Pick<Database, "rows"> {
  /** Creates the tables that are missing. */
  provide(needs: TransactionNeeds, onSend: () => void): Promise<void>;
  mayExecute(routine: string): boolean;
}

/** Stands in for a transaction. Each statement runs on the library's own connection, and commits by itself. */
export class Autocommit implements JoinedTransaction {
  /** Whether a statement may have reached the server. */
  hasSent = false;
  /** Whether a write may have reached the server. */
  hasWritten = false;
  hasOptionalRoutine = false;
  readonly #database: InspectedDatabase;

  constructor(database: InspectedDatabase) {
    this.#database = database;
  }

  async join(needs: TransactionNeeds): Promise<this> {
    await this.#database.provide(needs, () => (this.hasSent = true));
    this.hasOptionalRoutine = needs.optionalRoutine !== undefined && this.#database.mayExecute(needs.optionalRoutine);
    return this;
  }

  async query(text: string, values: unknown[] = []): ReturnType<SqlSession["query"]> {
    const rows = await this.#database.rows(text, values, () => (this.hasSent = true));
    return { rows: rows.map((row) => ({ json: JSON.stringify(row) })) };
  }

  write<Row>(statementOf: (isOpen: string) => string, values: readonly unknown[]): Promise<Row[]> {
    return this.#database.rows<Row>(statementOf("true"), [...values], () => {
      this.hasSent = true;
      this.hasWritten = true;
    });
  }
}

/**
 * Checks the option `transaction`. Calls for one transaction resolve in the order in which they were made.
 *
 * @throws InvalidOptionError, StateManagerError; the driver's error if the transaction has failed already
 */
export async function joinTransaction(
  database: Database,
  transaction: unknown,
  needs: TransactionNeeds,
): Promise<JoinedTransaction> {
  if (transaction instanceof Autocommit) return await transaction.join(needs);
  const session = toSession(transaction);
  const { marker, mayExecute } = await inTurn(session, () => check(database, withTextRows(session), needs));
  const query: SqlSession["query"] = (text, values) => inTurn(session, () => withTextRows(session).query(text, values));
  return {
    query,
    hasOptionalRoutine: needs.optionalRoutine !== undefined && mayExecute === true,
    async write<Row>(statementOf: (isOpen: string) => string, values: readonly unknown[]): Promise<Row[]> {
      const statement = statementOf(`${MARKER} = $${values.length + 1}::text`);
      const rows = await queryJson<Row>({ query }, statement, [...values, marker]);
      if (rows.length > 0) return rows;
      throw new WrongStateError("the transaction has ended, so nothing was written; await the call before you end it");
    },
  };
}

/** The error holds no value, because a client contains its password. */
function rejection(rule: string, problem: string): InvalidOptionError {
  return new InvalidOptionError("transaction", undefined, rule, problem);
}

function toSession(transaction: unknown): SqlSession {
  const rule = "a client of pg on which you have run BEGIN, or an adapter with its method query";
  if (typeof propertyOf(transaction, "query") !== "function") throw rejection(rule, "got a value without that method");
  if (propertyOf(transaction, "idleCount") !== undefined) throw rejection(rule, "not a pool");
  return transaction as SqlSession;
}

/** Returns each row as the server has sent it, whatever the adapter does to results (JT4). */
function withTextRows(session: SqlSession): SqlSession {
  return {
    async query(text, values = []) {
      const statement = `with result as (${text}) select '${RESULT_PREFIX}' || json as json from result`;
      const rows = propertyOf(await session.query(statement, values), "rows");
      if (Array.isArray(rows)) return { rows: rows.map((row) => ({ json: jsonIn(row) })) };
      throw rejection("an adapter whose query resolves with { rows }", "got a result without rows");
    },
  };
}

/** The adapter may have renamed the column, made the row an array, or left the text as bytes. */
function jsonIn(row: unknown): string {
  const [value] = Object.values(row ?? {}) as unknown[];
  const text = value instanceof Uint8Array ? Buffer.from(value).toString() : value;
  if (typeof text === "string" && text.startsWith(RESULT_PREFIX)) return text.slice(RESULT_PREFIX.length);
  throw rejection("an adapter that returns a column of type text as a string", "got a row without that string");
}

/** Runs `work` after all earlier work for this transaction (JT3). */
function inTurn<Result>(session: SqlSession, work: () => Promise<Result>): Promise<Result> {
  const result = (queues.get(session) ?? Promise.resolve()).then(work);
  const settled = result.catch(() => {});
  queues.set(session, settled);
  return result;
}

/** Returns what it has found before any migration (JT1). */
async function check(database: Database, session: SqlSession, needs: TransactionNeeds): Promise<Inspection> {
  const proposed = randomUUID();
  const routine = needs.routine ?? needs.optionalRoutine ?? "";
  const values = [proposed, database.schema.slice(1, -1), JSON.stringify(needs.tables), routine];
  const [inspection] = (await queryJson(session, INSPECTION, values)) as [Inspection];
  const { identity, marker, isReadOnly, mayExecute, tables } = inspection;
  if (marker === proposed) await requireBegun(session, marker);
  const hasTables = Object.keys(tables ?? {}).length === Object.keys(needs.tables).length;
  if (!(await isSameDatabase(database, identity, hasTables)))
    throw rejection("a transaction in the storage's database", "got one in another database or on another server");
  if (isReadOnly) throw rejection("a transaction that may write", "got a read-only one");
  const [table] = Object.entries(tables ?? {}).find(([, isGranted]) => !isGranted) ?? [];
  if (table !== undefined) {
    const rule = `of a role with usage on the schema ${database.schema} and ${needs.tables[table]} on its table ${table}`;
    throw rejection(rule, "got one of a role that lacks a privilege");
  }
  const lacksRoutine = needs.routine !== undefined && mayExecute === null;
  if (!hasTables || lacksRoutine) await withinMigration(database.include(needs.ledger));
  return inspection;
}

/** Without BEGIN each statement commits by itself, and the marker ends with it. */
async function requireBegun(session: SqlSession, marker: string): Promise<void> {
  const [found] = await queryJson(session, `select to_json(coalesce(${MARKER}, ''))::text as json`);
  if (found !== marker) throw rejection("a connection on which you have run BEGIN", "got one outside a transaction");
}

/** The server may have restarted or moved since the library has last asked. If it cannot ask now, the database alone decides. */
async function isSameDatabase(database: Database, other: DatabaseIdentity, hasTables: boolean): Promise<boolean> {
  const isSame = (own: DatabaseIdentity | undefined): boolean => isSameIdentity(own, other);
  if (isSame(database.identity)) return true;
  let hasAnswered = false;
  const ask = async (): Promise<boolean> => {
    if (isSame(await database.identify())) return true;
    hasAnswered = true;
    return hasSameName(database.identity, other) && isSame(await database.identifyAnew());
  };
  try {
    return await within(ask(), IDENTIFY_MS, undefined, notIdentified);
  } catch (error) {
    if (!(error instanceof WaitTimeoutError)) throw error;
    if (hasAnswered) return false; // JT2
    if (hasTables) return (database.identity ?? other).database === other.database;
    return isSame(await withinMigration(database.identify()));
  }
}

function notIdentified(): Error {
  return new WaitTimeoutError("a connection to PostgreSQL", IDENTIFY_MS);
}

function withinMigration<Result>(work: Promise<Result>): Promise<Result> {
  const problem = `the tables for the option transaction could not be created within ${MIGRATE_MS} ms`;
  const remedy = 'check that the pool has a free connection, or run "fractal-tree migrate" once';
  return within(work, MIGRATE_MS, undefined, () => new StateManagerError(problem, remedy));
}
