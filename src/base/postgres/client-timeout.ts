/**
 * Makes the server end the session of a client whose machine has vanished. By default such a session keeps its locks for a
 * quarter of an hour if the server is sending, and its connection for two hours if it is idle.
 *
 * A statement changes the settings, because poolers reject them as startup parameters. Behind a pooler it changes nothing:
 * the server's socket leads to the pooler there, and serves other clients too.
 */
import { codeOf, propertyOf } from "../mishaps.js";
import type { SqlConnection, SqlPool } from "./session.js";

/** The default of `failoverMs` and of the leases. */
export const CLIENT_TIMEOUT_MS = 10_000;
/** They fill the second half of the timeout, so that a few lost packets end no idle session. */
const PROBES = 5;
/** Linux rejects longer keepalive times. */
const KEEPALIVE_MAX_S = 32_767;

/** A pooler gives its clients made-up process ids. Lower settings stay. Reading `pg_settings` would take milliseconds. */
const LIMIT_SESSION = `
  select set_config(name, wanted::text, false)
  from (values ('tcp_user_timeout', $2::integer), ('tcp_keepalives_idle', $3::integer),
    ('tcp_keepalives_interval', $4::integer), ('tcp_keepalives_count', ${PROBES})) limits (name, wanted)
  where pg_backend_pid() = $1::bigint and current_setting(name, true)::integer not between 1 and wanted`;

/** The SQLSTATE classes of a server that forbids or lacks a setting. The connection still works. */
const REJECTED = /^(?:0A|22|42|55)/;

const byPool = new WeakMap<SqlPool, number>();
const limited = new WeakSet<object>();

/** Sets how long the server waits for the pool's connections. Without this call, their settings stay as they are. */
export function setClientTimeout(pool: SqlPool, timeoutMs: number): void {
  byPool.set(pool, Math.ceil(timeoutMs));
}

export function clientTimeoutOf(pool: SqlPool): number {
  return byPool.get(pool) ?? CLIENT_TIMEOUT_MS;
}

/** Applies the pool's timeout to a connection of `pg`, once. Returns undefined if there is nothing to wait for. */
export function limitSession(pool: SqlPool, connection: SqlConnection): Promise<unknown> | undefined {
  const timeoutMs = byPool.get(pool);
  if (timeoutMs === undefined) return undefined;
  // A kept connection is lent in a new wrapper each time.
  const client = (propertyOf(connection, "kept") ?? connection) as SqlConnection;
  const pid = propertyOf(client, "processID");
  if (typeof pid !== "number" || limited.has(client)) return undefined;
  limited.add(client);
  const idleS = Math.min(Math.ceil(timeoutMs / 2_000), KEEPALIVE_MAX_S);
  return client.query(LIMIT_SESSION, [pid, timeoutMs, idleS, Math.ceil(idleS / PROBES)]).catch((error: unknown) => {
    if (!REJECTED.test(codeOf(error))) throw error;
  });
}
