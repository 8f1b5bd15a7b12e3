/** The record of the application that owns a PostgreSQL schema, and the table of its replicas. */
import { InvalidOptionError } from "../errors.js";
import type { Database } from "../postgres/database.js";
import type { Ledger } from "../postgres/migrations.js";

export const APP_LEDGER: Ledger = {
  table: "app_migrations",
  migrations: [
    {
      name: "application",
      oldestReader: 1,
      sql: (s) => `create table ${s}.application (is_only boolean primary key check (is_only), name text not null)`,
    },
    {
      name: "replicas",
      oldestReader: 1,
      sql: (s) => `create table ${s}.replicas (
        id text primary key, host text not null, transport text not null,
        renewed_at timestamptz not null, lease interval not null)`,
    },
    {
      name: "replica connections",
      oldestReader: 1,
      sql: (s) => `alter table ${s}.replicas add pids integer[], add server_started_at timestamptz`,
    },
  ],
};

/**
 * Records the name if the schema has none. The write also proves that the database is not read-only.
 *
 * @throws InvalidOptionError if the schema belongs to another application; StateManagerError
 */
export async function claimSchema(database: Database, name: string): Promise<void> {
  const [owner] = await database.rows<string>(
    `insert into ${database.schema}.application as a values (true, $1)
     on conflict (is_only) do update set name = a.name returning to_json(name)::text as json`,
    [name],
  );
  if (owner === name) return;
  const rule = `"${owner}", the application that the schema ${database.schema} belongs to; or give another schema`;
  throw new InvalidOptionError("name", name, rule);
}
