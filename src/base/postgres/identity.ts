/** Tells one database from another, also from its copies. It needs no table and no privilege. */
import { queryJson, type SqlSession } from "./session.js";

export interface DatabaseIdentity {
  /** When the server has started. It changes with a restart or a failover. */
  readonly server: string;
  /** The name and number of the database, which outlast both. */
  readonly database: string;
}

/** An expression for the `server` of a connection. */
export const SERVER = "encode(timestamptz_send(pg_postmaster_start_time()), 'hex')";

/** An expression for the `DatabaseIdentity` of a connection. */
export const IDENTITY = `json_build_object(
  'server', ${SERVER},
  'database', (select datname || ' ' || oid from pg_database where datname = current_database()))`;

export async function identityOf(session: SqlSession): Promise<DatabaseIdentity> {
  const [identity] = await queryJson<DatabaseIdentity>(session, `select ${IDENTITY}::text as json`);
  return identity as DatabaseIdentity;
}

export function isSameIdentity(one: DatabaseIdentity | undefined, other: DatabaseIdentity): boolean {
  return one?.server === other.server && one.database === other.database;
}

/** A database that has moved to another server keeps its name, but not always its number. */
export function hasSameName(one: DatabaseIdentity | undefined, other: DatabaseIdentity): boolean {
  const nameOf = ({ database }: DatabaseIdentity): string => database.slice(0, database.lastIndexOf(" "));
  return one !== undefined && nameOf(one) === nameOf(other);
}
