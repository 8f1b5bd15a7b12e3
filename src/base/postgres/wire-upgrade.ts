/**
 * Keeps releases of different wire versions from sharing a schema. They cannot hear each other, so each would take the
 * other's work.
 *
 * Each ledger that a process can write through by itself has a migration that changes no table. Its `oldest_reader` makes
 * older processes reject the ledger. It must rise only when they have stopped, which is known in one of two ways:
 *
 * - Their leases are in the schema. `wireUpgrade` waits until those have ended.
 * - The root has given this process a role. Until then `WIRE_MARK` shuts nobody out; `shutOutOlder` then raises it.
 */
import { UPGRADE_STEP } from "../upgrade-step.js";
import type { Ledger, Migration } from "./migrations.js";
import { SchemaInUseError } from "./schema-change.js";
import { queryJson, type SqlSession } from "./session.js";

export const WIRE_MARK: Migration = { name: "wire version 5", oldestReader: 1, sql: () => "" };

/** A table with one row for each running process. The other fields are SQL expressions on such a row. */
interface LeaseTable {
  readonly table: string;
  readonly isAlive: string;
  readonly description: string;
}

/** `version` is the migration's position in its ledger, from 1. Before it, every lease is that of an older process. */
export function wireUpgrade(version: number, leases: LeaseTable): Migration {
  return { ...WIRE_MARK, oldestReader: version, check: (session, s) => rejectRunning(session, s, leases) };
}

async function rejectRunning(session: SqlSession, s: string, leases: LeaseTable): Promise<void> {
  const { table, isAlive, description } = leases;
  const lookup = "select to_json(to_regclass($1::text) is not null)::text as json";
  const [exists] = await queryJson<boolean>(session, lookup, [`${s}.${table}`]);
  if (exists !== true) return;
  const search = `select to_json(${description})::text as json from ${s}.${table} where ${isAlive} limit 1`;
  const [older] = await queryJson<string>(session, search);
  if (older !== undefined)
    throw new SchemaInUseError(`${older} uses the schema ${s} with fractal-tree 0.12 or earlier`, UPGRADE_STEP);
}

interface Statements {
  /** Quoted. */
  readonly schema: string;
  rows(statement: string, values: unknown[]): Promise<unknown>;
}

/** Raises the ledger's `WIRE_MARK`. No work waits for it, and after a failure the next root or host tries again. */
export function shutOutOlder(database: Statements, { table }: Ledger): void {
  const statement = `update ${database.schema}.${table} set oldest_reader = version where name = $1 and oldest_reader < version`;
  database.rows(statement, [WIRE_MARK.name]).catch(() => {});
}
