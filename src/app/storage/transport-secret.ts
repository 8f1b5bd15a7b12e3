/**
 * The secret that seals an application's messages in PostgreSQL. It has a table of its own, because roles that only
 * create work may read the table `application`. A replica creates it, not the migration, so that an empty copy of the
 * schema gets a new one.
 */
import { createHash, randomBytes } from "node:crypto";
import { StateManagerError } from "../../base/errors.js";
import type { Database } from "../../base/postgres/database.js";
import { missingMigrations, rejectUnmigrated } from "../../base/postgres/migrations.js";
import { queryJson, type SqlSession } from "../../base/postgres/session.js";
import { APP_LEDGER } from "./app-schema.js";

const SECRET_BYTES = 32;

/** Returns the secret, and creates it if there is none. Replicas that start together get the same. @throws StateManagerError */
export async function ensureSecret(database: Database): Promise<string> {
  const [secret] = (await database.rows<string>(
    `insert into ${database.schema}.transport_secret as stored values (true, $1)
     on conflict (is_only) do update set secret = stored.secret
     returning to_json(secret)::text as json`,
    [randomBytes(SECRET_BYTES).toString("base64url")],
  )) as [string];
  return secret;
}

/** Returns the secret without waiting for a migration, or null if it cannot be read: `ensureSecret` then says why. */
export function peekSecret(database: Database): Promise<string | null> {
  return database.peek((session) => readSecret(session, database.schema)).catch(() => null);
}

/** Reads the secret for a tool, which writes and migrates nothing. `s` is the schema, quoted. @throws StateManagerError */
export async function readSecret(session: SqlSession, s: string): Promise<string> {
  const table = `${s}.transport_secret`;
  const lookup = "select coalesce(has_table_privilege(to_regclass($1), 'select')::text, 'null') as json";
  const [mayRead] = await queryJson<boolean | null>(session, lookup, [table]);
  if (mayRead === null) {
    const missing = await missingMigrations(session, s, APP_LEDGER);
    if (missing > 0) await rejectUnmigrated(session, s, APP_LEDGER, missing);
  }
  if (mayRead === false)
    throw new StateManagerError(
      "this role may not read the secret that seals the replicas' messages",
      `use the replicas' role, or grant select on ${table} to this one, which lets it act as any node`,
    );
  const [secret] = await queryJson<string>(session, `select to_json(secret)::text as json from ${table}`);
  if (secret !== undefined) return secret;
  throw new StateManagerError(
    `no replica has stored a secret in ${table}`,
    "start a replica, or restart all of them if the secret was deleted",
  );
}

/** Tells secrets apart, and reveals nothing about a random one. */
export function digestOf(secret: string): string {
  return createHash("sha256").update(`digest ${secret}`).digest("hex").slice(0, 16);
}
