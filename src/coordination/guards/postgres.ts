/** PostgreSQL refuses what a former holder of a lock writes. */
import { StaleTokenError, WrongStateError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { known, positiveInteger, record } from "../../base/option-checks.js";
import { quotedSchema } from "../../base/postgres/schema-name.js";

/** A client or a transaction of `pg`, PGlite, or whatever has the same `query`. */
export interface SqlClient {
  query(text: string, values: unknown[]): Promise<{ readonly rows: readonly unknown[] }>;
}

export interface GuardTableOptions {
  /**
   * The schema of the table `fractal_tree_tokens`. Give each tree its own, because the tokens of two trees are unrelated.
   * @default whichever schema `search_path` selects
   */
  readonly schema?: string;
}

/** The format of a row. A table without the column `format` has format 1. */
const FORMAT = 1;

/**
 * Returns the statement that creates the guard's table unless it exists. Run it with your other migrations, or at each
 * start: replicas may run it at the same time.
 *
 * @throws InvalidOptionError
 */
export function guardTable(options: GuardTableOptions = {}): string {
  const table = tableOf(options);
  // `if not exists` does not see a table that another session is creating. The block keeps this a single statement.
  return `do $$ begin
  perform pg_advisory_xact_lock(hashtext('fractal-tree guard table'));
  create table if not exists ${table} (name text primary key, token bigint not null, format smallint not null default ${FORMAT});
end $$`;
}

/** The statement of `guardTable()` without a schema. */
export const GUARD_TABLE: string = guardTable();

/**
 * Lets a transaction go on only if nobody with a later token has written under this name. Call it first, in the same transaction as the
 * writes: whoever comes later waits for its end.
 *
 * Above read committed, a caller that had to wait gets a serialization failure, and repeats its transaction as usual.
 *
 * Call it before `set local role`, or grant that role access to the guard's table.
 *
 * @throws StaleTokenError: roll back; InvalidOptionError, and whatever the client throws
 * @example
 * ```ts
 * async function takeOne(client: SqlClient, node: Node): Promise<void> {
 *   await using held = await locks(node).acquire("stock/A1");
 *   await client.query("begin", []);
 *   await guardTransaction(client, "stock/A1", held.token);
 *   await client.query("update stock set count = count - 1 where id = $1", ["A1"]);
 *   await client.query("commit", []);
 * }
 * ```
 */
export async function guardTransaction(
  client: SqlClient,
  name: string,
  token: number,
  options: GuardTableOptions = {},
): Promise<void> {
  const { rows } = await client.query(
    `insert into ${tableOf(options)} as latest (name, token) values ($1, $2)
     on conflict (name) do update set token = excluded.token where latest.token <= excluded.token
     returning coalesce(to_jsonb(latest)->>'format', '1') as format`,
    [name, positiveInteger("token", token)],
  );
  if (rows.length === 0) throw new StaleTokenError(name, token);
  const format = Number(propertyOf(rows[0], "format"));
  if (format > FORMAT)
    throw new WrongStateError(
      `the guard of ${name} has format ${format}, and this process reads up to ${FORMAT}; roll back, and update fractal-tree`,
    );
}

function tableOf(options: GuardTableOptions): string {
  known("options", record("options", options), ["schema"]);
  return `${options.schema === undefined ? "" : `${quotedSchema(options.schema)}.`}fractal_tree_tokens`;
}
