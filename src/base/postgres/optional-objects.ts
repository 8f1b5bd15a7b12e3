/**
 * Creates the indexes, views and functions that the library can run without. No start waits for them, and an object of
 * the user with the same name stays as it is. The catalog tells what is missing, so they have no version in a ledger.
 */
import { sleep } from "../async/sleep.js";
import { propertyOf } from "../mishaps.js";
import { realClock } from "../time/real-clock.js";
import { type ChangeOptions, changeSchema } from "./schema-change.js";
import { queryJson, type SqlSession } from "./session.js";

/** In these functions, `s` is the schema, quoted. */
export interface OptionalObject {
  readonly kind: "index" | "view" | "function";
  readonly name: string;
  /** An expression for its `ObjectState`. */
  readonly state: (s: string) => string;
  /** Creates or updates it, in a transaction. */
  readonly sql: (s: string) => string;
  /** The statements that create it in the state `large`, outside a transaction. */
  readonly concurrently?: (s: string) => readonly string[];
}

/** `taken`: the user has the name. `large`: a transaction would block writes. `busy`: a session builds an index there. */
type ObjectState = "present" | "taken" | "missing" | "large" | "busy";

/** An index on a table of this size is built within milliseconds. */
const SMALL_TABLE_BYTES = 262_144;
const BUSY_PAUSE_MS = 1_000;

/** `definition` is what follows the table's name in `create index`. An interrupted build leaves an invalid index. */
export function optionalIndex(name: string, table: string, definition: (s: string) => string): OptionalObject {
  const state = (s: string): string => {
    const own = `from pg_index where indexrelid = to_regclass('${s}.${name}') and indrelid = to_regclass('${s}.${table}')`;
    return `case
      when (select indisvalid ${own}) then 'present'
      when to_regclass('${s}.${name}') is not null and not exists (select ${own}) then 'taken'
      when exists (select from pg_stat_progress_create_index
        where datname = current_database() and coalesce(relid = to_regclass('${s}.${table}'), exists (select ${own}))) then 'busy'
      when exists (select ${own}) or pg_relation_size(to_regclass('${s}.${table}')) > ${SMALL_TABLE_BYTES} then 'large'
      else 'missing' end`;
  };
  return {
    kind: "index",
    name,
    state,
    sql: (s) => `create index ${name} on ${s}.${table} ${definition(s)}`,
    concurrently: (s) => [
      `drop index concurrently if exists ${s}.${name}`,
      `create index concurrently if not exists ${name} on ${s}.${table} ${definition(s)}`,
      `analyze ${s}.${table}`, // an expression has no statistics until then
    ],
  };
}

export class OptionalObjects {
  readonly #s: string;
  readonly #objects: readonly OptionalObject[];

  constructor(s: string, objects: readonly OptionalObject[] = []) {
    this.#s = s;
    this.#objects = objects;
  }

  /** Returns whether `complete` has nothing to do, and a message for each object whose name is taken. */
  async inspect(session: SqlSession): Promise<{ readonly isComplete: boolean; readonly taken: readonly string[] }> {
    const states = await this.#statesOf(session, this.#objects);
    const taken = this.#objects.filter((_, place) => states[place] === "taken");
    return {
      isComplete: states.every((state) => state === "present" || state === "taken"),
      taken: taken.map(
        ({ kind, name }) =>
          `fractal-tree's ${kind} ${name} is unavailable, because an object of yours in the schema ${this.#s} has a name that it needs; rename yours if you want both`,
      ),
    };
  }

  /** Creates those that take no time, in a transaction of `changeSchema`. */
  async createMissing(transaction: SqlSession, objects = this.#objects): Promise<void> {
    const states = await this.#statesOf(transaction, objects);
    const missing = objects.filter((_, place) => states[place] === "missing");
    for (const { sql } of missing) await transaction.query(sql(this.#s));
  }

  /** Creates all. A concurrent build waits for every older transaction, so `session` must have no time limit. */
  async complete(session: SqlSession, options: ChangeOptions): Promise<void> {
    for (const object of this.#objects) {
      while (!(await this.#advance(session, object, options))) options.signal?.throwIfAborted();
    }
  }

  /** Returns true if there was nothing to do. */
  async #advance(session: SqlSession, object: OptionalObject, options: ChangeOptions): Promise<boolean> {
    const [state] = await this.#statesOf(session, [object]);
    if (state === "present" || state === "taken") return true;
    if (state === "busy") await sleep(realClock, BUSY_PAUSE_MS, options.signal);
    else if (state === "large") await this.#build(session, object, options);
    else await changeSchema(session, this.#s, (transaction) => this.createMissing(transaction, [object]), options);
    return false;
  }

  /** Behind a pooler, settings and locks would stay with a connection that other clients get next, so it uses none. */
  async #build(session: SqlSession, object: OptionalObject, { signal }: ChangeOptions): Promise<void> {
    const run = async (): Promise<void> => {
      for (const statement of object.concurrently?.(this.#s) ?? []) await session.query(statement);
    };
    const [[pid, ...timeouts]] = (await queryJson(
      session,
      "select json_build_array(pg_backend_pid(), current_setting('statement_timeout'), current_setting('lock_timeout'))::text as json",
    )) as [[number, string, string]];
    if (pid !== propertyOf(propertyOf(session, "connection"), "processID")) return await run();
    const lock = `hashtext('fractal-tree indexes ${this.#s}')`;
    const [isLocked] = await queryJson<boolean>(session, `select pg_try_advisory_lock(${lock})::text as json`);
    if (isLocked !== true) return await sleep(realClock, BUSY_PAUSE_MS, signal);
    const setTimeouts = "select set_config('statement_timeout', $1, false), set_config('lock_timeout', $2, false)";
    await session.query(setTimeouts, ["0", "0"]);
    const [state] = await this.#statesOf(session, [object]);
    if (state === "large") await run();
    // After a failure the caller closes the connection, which undoes both.
    await session.query(`${setTimeouts}, pg_advisory_unlock(${lock})`, timeouts);
  }

  async #statesOf(session: SqlSession, objects: readonly OptionalObject[]): Promise<readonly ObjectState[]> {
    if (objects.length === 0) return [];
    const expressions = objects.map(({ state }) => state(this.#s));
    const statement = `select json_build_array(${expressions.join()})::text as json`;
    return (await queryJson<ObjectState[]>(session, statement)).flat();
  }
}
