/**
 * An application's database, as a process sees it that only writes work. Call `inspect` first: its two statements
 * replace the checks and migrations with which a replica opens each part of the schema.
 */
import { StateManagerError } from "../../base/errors.js";
import { Database } from "../../base/postgres/database.js";
import { type DatabaseIdentity, IDENTITY } from "../../base/postgres/identity.js";
import type { TransactionNeeds } from "../../base/postgres/joined-transaction.js";
import { checkOldestReader, type Ledger } from "../../base/postgres/migrations.js";
import type { SqlPool } from "../../base/postgres/session.js";
import { APP_LEDGER, checkClaim, type RecordedClaim, type SchemaClaim } from "../storage/app-schema.js";

interface Catalog {
  readonly identity: DatabaseIdentity;
  /** Of the schema's tables and functions. */
  readonly names: readonly string[];
  /** Of the functions that this role may execute. */
  readonly executable: readonly string[];
  /** The tables that list migrations, as far as this role may read them. */
  readonly ledgers: readonly string[];
}

interface Records {
  /** Null if only `migrate` has prepared the schema. */
  readonly claim: RecordedClaim | null;
  readonly ledgers: Readonly<Partial<Record<string, readonly [version: number, oldestReader: number]>>>;
}

const CATALOG = `select json_build_object(
  'identity', ${IDENTITY},
  'names', array(
    select relname from pg_class where relnamespace = space and relkind = 'r' union all
    select proname from pg_proc where pronamespace = space),
  'executable', array(select proname from pg_proc where pronamespace = space and has_function_privilege(oid, 'execute')),
  'ledgers', array(
    select relname from pg_class c join pg_attribute on attrelid = c.oid and attname = 'oldest_reader'
    where relnamespace = space and relname ~ '^[a-z_]+_migrations$' and has_table_privilege(c.oid, 'select')))::text as json
  from (select (select oid from pg_namespace where nspname = $1) as space) found`;

/** Both a replica's start and `migrate` create these. */
const PREPARED = ["application", "task_inbox", "workflow_states"];

export class PreparedDatabase extends Database {
  readonly #claim: SchemaClaim;
  #identity: DatabaseIdentity | undefined;
  #names = new Set<string>();
  #executable = new Set<string>();
  #ledgers: Records["ledgers"] = {};
  #isStale = false;

  constructor(pool: SqlPool, schema: string, claim: SchemaClaim) {
    super({ pool, schema }, APP_LEDGER, 0);
    this.#claim = claim;
  }

  override get identity(): DatabaseIdentity | undefined {
    return super.identity ?? this.#identity;
  }

  override open(): Promise<void> {
    return Promise.resolve();
  }

  /** @throws StateManagerError if the schema is not prepared; InvalidOptionError if it is another application's */
  async inspect(onSend?: () => void): Promise<void> {
    const [{ identity, names, executable, ledgers }] = (await this.rows(
      CATALOG,
      [this.schema.slice(1, -1)],
      onSend,
    )) as [Catalog];
    if (!PREPARED.every((table) => names.includes(table))) throw this.#notPrepared();
    const [records] = (await this.rows(this.#recordsStatement(ledgers))) as [Records];
    if (records.claim !== null) checkClaim(this.schema, this.#claim, records.claim);
    this.#identity = identity;
    this.#names = new Set(names);
    this.#executable = new Set(executable);
    this.#ledgers = records.ledgers;
    this.#isStale = false;
  }

  /** Makes the next `provide` inspect the schema again. A failure may mean that it was restored or replaced. */
  markStale(): void {
    this.#isStale = true;
  }

  /** Whether the schema had this table or function when it was last seen. */
  has(name: string): boolean {
    return this.#names.has(name);
  }

  mayExecute(routine: string): boolean {
    return this.#executable.has(routine);
  }

  isBehind({ table, migrations }: Ledger): boolean {
    return (this.#ledgers[table]?.[0] ?? 0) < migrations.length;
  }

  /** @throws StateManagerError if a newer release has migrated the ledger's tables beyond this one */
  checkReadable(ledger: Ledger): void {
    checkOldestReader(this.schema, ledger, this.#ledgers[ledger.table]?.[1] ?? 0);
  }

  /** Creates what is missing of an inbox, as the first write in a transaction does. */
  async provide({ tables, routine, ledger }: TransactionNeeds, onSend: () => void): Promise<void> {
    if (this.#isStale) await this.inspect(onSend);
    const needed = [...Object.keys(tables), ...(routine === undefined ? [] : [routine])];
    if (needed.every((name) => this.has(name))) return;
    onSend();
    await this.include(ledger);
    for (const name of needed) this.#names.add(name);
  }

  #recordsStatement(ledgers: readonly string[]): string {
    const states = ledgers.map(
      (table) => `'${table}', (select json_build_array(count(*), max(oldest_reader)) from ${this.schema}.${table})`,
    );
    return `select json_build_object(
      'claim', (select json_build_object('name', name, 'urlSchema', to_json(a)->'url_schema') from ${this.schema}.application a),
      'ledgers', json_build_object(${states.join()}))::text as json`;
  }

  #notPrepared(): StateManagerError {
    return new StateManagerError(
      `no replica of ${this.#claim.name} has prepared the schema ${this.schema} in this database`,
      'start a replica once, or run "fractal-tree migrate"; if that was done, check the options storage and schema',
    );
  }
}
