/**
 * Runs frequent statements as PL/pgSQL functions, which the server plans once for each connection. Unlike prepared
 * statements they work behind a transaction pooler, and each call can begin with its own comment (PG4).
 *
 * A function's name ends in a digest of its definition, so releases do not disturb each other and need no migration.
 * The functions are optional: where one is missing or may not be executed, its statement is sent as text.
 */
import { createHash } from "node:crypto";
import { codeOf } from "../mishaps.js";
import { queryJson, type SqlSession } from "./session.js";

/** Allows only index lookups, whatever the size of the tables is when a plan is made. Migrations contain this text. */
export const PLANNING =
  "set plan_cache_mode = force_generic_plan set enable_seqscan = off set enable_bitmapscan = off set jit = off";

/** A function collects its rows before it returns them, and would write a page of the log to a temporary file. */
const RESULT_MEMORY = "set work_mem = '16MB'";

const UNDEFINED_FUNCTION = "42883";
const INSUFFICIENT_PRIVILEGE = "42501";

/** List it in the `statements` of a ledger, and give it to `rows` or `heartbeat` of that ledger's database. */
export interface CachedStatement {
  /** The start of the function's name. */
  readonly name: string;
  /** The types of `$1`, `$2` and so on. */
  readonly parameters: readonly string[];
  /** One statement whose only column is `json`, of type text. `s` is the schema, quoted. */
  readonly sql: (s: string) => string;
}

interface SqlFunction {
  readonly statement: CachedStatement;
  readonly name: string;
  readonly definition: string;
}

export class CachedStatements {
  readonly #s: string;
  readonly #functions: readonly SqlFunction[];
  readonly #calls = new Map<CachedStatement, string>();

  constructor(s: string, statements: readonly CachedStatement[] = []) {
    this.#s = s;
    this.#functions = statements.map((statement) => functionOf(s, statement));
  }

  /** Returns the SQL that calls the statement's function, if `find` has found it. */
  callOf(statement: CachedStatement): string | undefined {
    return this.#calls.get(statement);
  }

  /** Returns whether a call has failed because its function is gone or forbidden, and then stops using it. */
  forgetIfUnusable(statement: CachedStatement, error: unknown): boolean {
    if (codeOf(error) !== UNDEFINED_FUNCTION && codeOf(error) !== INSUFFICIENT_PRIVILEGE) return false;
    this.#calls.delete(statement);
    return true;
  }

  /** Looks up the functions that this role may execute, and returns those that do not exist. */
  async find(session: SqlSession): Promise<readonly SqlFunction[]> {
    if (this.#functions.length === 0) return [];
    const rows = await queryJson<[string, boolean]>(
      session,
      `select json_build_array(proname, has_function_privilege(oid, 'execute'))::text as json
       from pg_proc where proname = any (string_to_array($2, ',')::name[]) and pronamespace = to_regnamespace($1)`,
      [this.#s, this.#functions.map(({ name }) => name).join(",")],
    );
    const mayExecute = new Map(rows);
    for (const { statement, name } of this.#functions) {
      if (mayExecute.get(name) !== true) continue;
      this.#calls.set(statement, functionCall(this.#s, name, statement.parameters.length));
    }
    return this.#functions.filter(({ name }) => !mayExecute.has(name));
  }

  /** As `find`, but creates the missing functions if this role may. The session must be outside a transaction. */
  async create(session: SqlSession): Promise<void> {
    const missing = await this.find(session);
    if (missing.length === 0) return;
    const lock = `select pg_advisory_xact_lock(hashtext('fractal-tree functions ${this.#s}'))`;
    try {
      await session.query([lock, ...missing.map(({ definition }) => definition)].join(";\n"));
    } catch (error) {
      if (codeOf(error) !== INSUFFICIENT_PRIVILEGE) throw error;
    }
    await this.find(session);
  }
}

/** Returns the SQL that calls one of the schema's functions with `count` parameters. */
export function functionCall(s: string, name: string, count: number): string {
  const parameters = Array.from({ length: count }, (_, place) => `$${place + 1}`);
  return `select ${s}.${name}(${parameters.join(", ")}) as json`;
}

function functionOf(s: string, statement: CachedStatement): SqlFunction {
  const rest = `(${statement.parameters.join(", ")}) returns setof text language plpgsql ${PLANNING} ${RESULT_MEMORY}
    as $body$ begin return query ${statement.sql(s)}; end $body$`;
  const name = `${statement.name}_${createHash("sha256").update(rest).digest("hex").slice(0, 12)}`;
  return { statement, name, definition: `create or replace function ${s}.${name}${rest}` };
}
