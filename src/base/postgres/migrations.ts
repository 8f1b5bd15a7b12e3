/**
 * Applies the migrations of one feature and records them in that feature's ledger table.
 *
 * A migration records the oldest version that may still use the schema, and older processes then reject it.
 */
import { StateManagerError } from "../errors.js";
import { codeOf, textOf } from "../mishaps.js";
import { type OptionalObject, OptionalObjects } from "./optional-objects.js";
import { type ChangeOptions, changeSchema } from "./schema-change.js";
import { queryJson, type SqlSession } from "./session.js";

export interface Migration {
  readonly name: string;
  readonly oldestReader: number;
  /** `s` is the schema, quoted. */
  readonly sql: (s: string) => string;
  /** Runs before any missing migration. @throws SchemaInUseError if the migration must wait */
  readonly check?: (session: SqlSession, s: string) => Promise<void>;
}

export interface Ledger {
  /** The table that lists the applied migrations. */
  readonly table: string;
  /** The version of a migration is its position, from 1. A released migration never changes. */
  readonly migrations: readonly Migration[];
  /** Every index on a table of an earlier migration belongs here, because that table may be large. */
  readonly optional?: readonly OptionalObject[];
}

interface Server {
  readonly number: number;
  readonly version: string;
  readonly encoding: string;
  readonly hasLedger: boolean;
}

const SERVER_VERSION_MIN = 120_000;
/** A relation, a function or a type exists already. */
const DUPLICATES: ReadonlySet<string> = new Set(["42P07", "42723", "42710"]);

/** Counts the migrations that the schema lacks. @throws StateManagerError if this process cannot use the database */
export async function missingMigrations(session: SqlSession, s: string, ledger: Ledger): Promise<number> {
  const known = ledger.migrations.length;
  if (!(await checkServer(session, s, ledger)).hasLedger) return known;
  const [[version, oldest] = [0, 0]] = await queryJson<[number, number]>(
    session,
    `select json_build_array(count(*), max(oldest_reader))::text as json from ${s}.${ledger.table}`,
  );
  checkOldestReader(s, ledger, oldest);
  return Math.max(0, known - version);
}

/** `oldest` is the greatest `oldest_reader` of the ledger's table. @throws StateManagerError */
export function checkOldestReader(s: string, ledger: Ledger, oldest: number): void {
  const known = ledger.migrations.length;
  if (oldest <= known) return;
  throw new StateManagerError(
    `the schema ${s} was migrated by a newer release: it needs schema version ${oldest} or later, and this process knows ${known}`,
    "update fractal-tree",
  );
}

/** For a process that may not migrate. Older processes that would hold the migration up are named first. */
export async function rejectUnmigrated(
  session: SqlSession,
  s: string,
  ledger: Ledger,
  missing: number,
): Promise<never> {
  for (const { check } of ledger.migrations.slice(-missing)) await check?.(session, s);
  const step =
    'run "fractal-tree migrate" or call migrate() of postgresState, postgresActors or postgresLog once, or leave autoMigrate on';
  throw new StateManagerError(
    `the schema ${s} is ${missing} migrations behind`,
    missing < ledger.migrations.length
      ? `take a backup with the earlier release that wrote it, and then ${step}`
      : `${step}; if the tables should be there, check the names of database and schema, and that no schema-only dump was loaded`,
  );
}

async function checkServer(session: SqlSession, s: string, { table }: Ledger): Promise<Server> {
  const [server] = (await queryJson<Server>(
    session,
    `select json_build_object(
       'number', current_setting('server_version_num')::integer, 'version', current_setting('server_version'),
       'encoding', current_setting('server_encoding'),
       'hasLedger', exists (select from pg_tables where schemaname = trim('"' from $1) and tablename = $2))::text as json`,
    [s, table],
  )) as [Server];
  if (server.number < SERVER_VERSION_MIN)
    throw new StateManagerError(`PostgreSQL ${server.version} is too old`, "use version 12 or newer");
  if (server.encoding === "UTF8" || server.encoding === "SQL_ASCII") return server;
  throw new StateManagerError(
    `the database's encoding ${server.encoding} cannot store every string`,
    "use a database with UTF8",
  );
}

/** Applies the missing migrations in one transaction, with the optional objects that take no time. */
export function migrate(session: SqlSession, s: string, ledger: Ledger, options: ChangeOptions = {}): Promise<void> {
  return changeSchema(session, s, (transaction) => applyMissing(transaction, s, ledger), options);
}

async function applyMissing(session: SqlSession, s: string, ledger: Ledger): Promise<void> {
  const { table, migrations, optional } = ledger;
  const applied = migrations.length - (await missingMigrations(session, s, ledger));
  if (applied === migrations.length) return;
  for (const { check } of migrations.slice(applied)) await check?.(session, s);
  const hasEmptyLedger = applied === 0 && (await checkServer(session, s, ledger)).hasLedger;
  if (applied === 0) await createLedger(session, s, table);
  for (const [index, { name, oldestReader, sql }] of migrations.entries()) {
    if (index < applied) continue;
    await session.query(sql(s)).catch((error: unknown) => {
      if (!DUPLICATES.has(codeOf(error))) throw error;
      throw hasEmptyLedger ? dataMissing(s, table, error) : nameTaken(s, error);
    });
    await session.query(`insert into ${s}.${table} values ($1, $2, $3)`, [index + 1, name, oldestReader]);
  }
  await new OptionalObjects(s, optional).createMissing(session);
}

function dataMissing(s: string, table: string, cause: unknown): StateManagerError {
  return new StateManagerError(
    `the schema ${s} has fractal-tree's tables, but ${table} is empty, as after loading a schema-only dump`,
    "load the data of the tables named *_migrations too, or leave fractal-tree's objects out of the dump",
    cause,
  );
}

function nameTaken(s: string, cause: unknown): StateManagerError {
  return new StateManagerError(
    `fractal-tree needs a name that is taken in the schema ${s}: ${textOf(cause)}`,
    "rename that object, or give a new application a schema of its own",
    cause,
  );
}

/** Returns the names of the tables that the ledger's migrations create. */
export function tablesOf({ migrations }: Ledger): readonly string[] {
  return migrations.flatMap(({ sql }) => sql("s").match(/(?<=create table s\.)\w+/g) ?? []);
}

/** A user who was given a schema may lack the privilege to create one, which `if not exists` still requires. */
async function createLedger(session: SqlSession, s: string, table: string): Promise<void> {
  const { rows } = await session.query(`select from pg_namespace where nspname = trim('"' from $1)`, [s]);
  if (rows.length === 0) await session.query(`create schema ${s}`);
  await session.query(`create table if not exists ${s}.${table}
    (version integer primary key, name text not null, oldest_reader integer not null, applied_at timestamptz not null default now())`);
}
