/** Handlers that share a few connections, and fail when their call has timed out. */
import { setTimeout as sleep } from "node:timers/promises";
import { Pool } from "pg";
import { CONNECTIONS, QUERY_MS } from "./default-services.js";

type Handler = (input: unknown, context: { readonly signal: AbortSignal }) => Promise<void>;

/** Queries take the connections in turn. The signal also ends a query that has begun. */
export function queryOnTimers(): Handler {
  const connections: Promise<unknown>[] = Array.from({ length: CONNECTIONS }, () => Promise.resolve());
  let turn = 0;
  return (_, { signal }) => {
    const index = turn++ % CONNECTIONS;
    const done = (connections[index] as Promise<unknown>).then(() => sleep(QUERY_MS, undefined, { signal }));
    connections[index] = done.catch(() => {});
    return done;
  };
}

/** `pg` takes no signal, so the handler checks it once it has a connection. A query that has begun runs to its end. */
export function queryOnPgPool(connectionString: string | undefined): Handler {
  const pool = new Pool({ connectionString, max: CONNECTIONS });
  return async (_, { signal }) => {
    const client = await pool.connect();
    try {
      signal.throwIfAborted();
      await client.query("SELECT pg_sleep($1)", [QUERY_MS / 1_000]);
    } finally {
      client.release();
    }
  };
}
