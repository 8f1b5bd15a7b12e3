/**
 * Runs frequent statements as PL/pgSQL functions, which the server plans once for each connection. Unlike prepared
 * statements they work behind a transaction pooler, and each call can begin with its own comment (PG4).
 *
 * A migration creates the functions, so a released statement never changes: give a new version a new name and migration.
 */

/** Allows only index lookups, whatever the size of the tables is when a plan is made. Migrations contain this text. */
export const PLANNING =
  "set plan_cache_mode = force_generic_plan set enable_seqscan = off set enable_bitmapscan = off set jit = off";

/** A function collects its rows before it returns them, and would write a page of the log to a temporary file. */
const RESULT_MEMORY = "set work_mem = '16MB'";

/** Give it to `createFunctions` in a migration, and run the SQL that `callOf` returns. */
export interface CachedStatement {
  /** The function's name. */
  readonly name: string;
  /** The types of `$1`, `$2` and so on. */
  readonly parameters: readonly string[];
  /** One statement whose only column is `json`, of type text. `s` is the schema, quoted. */
  readonly sql: (s: string) => string;
}

/** Returns a migration that creates the functions. Every role may execute them, since they run with its own privileges. */
export function createFunctions(s: string, statements: readonly CachedStatement[]): string {
  const definitions = statements.map(({ name, parameters, sql }) => {
    const signature = `${s}.${name}(${parameters.join(", ")})`;
    return `create function ${signature} returns setof text language plpgsql ${PLANNING} ${RESULT_MEMORY}
      as $body$ begin return query ${sql(s)}; end $body$;
      grant execute on function ${signature} to public;`;
  });
  return definitions.join("\n");
}

/** Returns the SQL that calls the statement's function. */
export function callOf(s: string, { name, parameters }: CachedStatement): string {
  return functionCall(s, name, parameters.length);
}

/** Returns the SQL that calls one of the schema's functions with `count` parameters. */
export function functionCall(s: string, name: string, count: number): string {
  const parameters = Array.from({ length: count }, (_, place) => `$${place + 1}`);
  return `select ${s}.${name}(${parameters.join(", ")}) as json`;
}
