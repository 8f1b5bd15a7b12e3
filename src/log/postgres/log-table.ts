/** The statements on one log's rows. Each is one round trip and one transaction. */
import { BinaryArray } from "../../base/postgres/binary-array.js";
import { type CachedStatement, callOf } from "../../base/postgres/cached-statements.js";
import type { Database } from "../../base/postgres/database.js";
import { COMMIT_SYNCHRONOUSLY } from "../../base/postgres/durable-commit.js";

/** The latest record that a reader has got. */
export interface Position {
  readonly sequence: number;
  readonly stamp: string;
}

/** A log without any record has `first` 1 and `last` 0. */
interface Head {
  readonly first: number;
  readonly last: number;
  /** The stamp that the reader's latest record has now; null if that record is gone. */
  readonly stamp: string | null;
}

type StoredRecord = readonly [sequence: number, stamp: string, hex: string];

export interface Page extends Head {
  readonly records: readonly StoredRecord[];
}

const PAGE_RECORDS_MAX = 1_000;
/** A page travels as hex, and must cross a narrow link within a statement's timeout, or it is read again for ever. */
const PAGE_BYTES = 524_288;
const PRUNE_BYTES = 16 * 1_048_576;

/** For a statement that adds no record, so that it delays no append. A crash may undo it until the next append. */
const COMMIT_AT_ONCE = "set_config('synchronous_commit', 'off', true)";

/** A standby may lack committed records. There, `txid_current` fails the statement as a write does. */
const REQUIRE_PRIMARY = "case when pg_is_in_recovery() then txid_current() end";

const APPEND: CachedStatement = {
  name: "log_append",
  parameters: ["text", "bigint", "text", "bytea[]"],
  sql: (s) => `
    with head as (
      insert into ${s}.logs as l values ($1, 1, $2, $3, '')
      on conflict (name) do update set last = l.last + $2, stamp = $3, previous_stamp = l.stamp
      returning last - $2 as sequence, previous_stamp, ${COMMIT_SYNCHRONOUSLY}),
    added as (
      insert into ${s}.log_records
      select $1, head.sequence + place, $3, record from head, unnest($4::bytea[]) with ordinality as r (record, place))
    select json_build_object('sequence', sequence, 'stamp', previous_stamp)::text as json from head`,
};

/**
 * Each record is a row, in hex: to escape and aggregate them as JSON costs the server five times as much. `head` is used
 * twice, so the server evaluates all of its columns.
 */
const READ: CachedStatement = {
  name: "log_read",
  parameters: ["text", "bigint"],
  sql: (s) => `
    with head as (
      select coalesce(first, 1) as first, coalesce(last, 0) as last, stamp, ${REQUIRE_PRIMARY}
      from (select) as always left join ${s}.logs on name = $1)
    select json_build_object('first', first, 'last', last, 'stamp', case when last = $2 then stamp
        when first <= $2 then (select stamp from ${s}.log_records where log = $1 and sequence = $2) end)::text as json
    from head
    union all
    select concat('[', sequence, ',', to_json(r.stamp), ',"', encode(record, 'hex'), '"]')
    from head, lateral (
      select *, sum(length(record)) over (order by sequence) - length(record) as bytes_before
      from ${s}.log_records where last <> $2 and log = $1 and sequence > greatest($2, first - 1)
        and sequence <= greatest($2, first - 1) + ${PAGE_RECORDS_MAX}) as r
    where bytes_before < ${PAGE_BYTES}`,
};

/** A migration has this list, and the text of each statement with the constants in it. */
export const LOG_STATEMENTS: readonly CachedStatement[] = [APPEND, READ];

export class LogTable {
  readonly #database: Database;
  readonly #name: string;

  constructor(database: Database, name: string) {
    this.#database = database;
    this.#name = name;
  }

  /** Appends the records, and returns the position that they follow. */
  async append(records: readonly Uint8Array[], stamp: string): Promise<Position> {
    const array = new BinaryArray("bytea");
    for (const record of records) array.bytea(record);
    const [before] = await this.#run<Position>(callOf(this.#database.schema, APPEND), [
      records.length,
      stamp,
      array.take(),
    ]);
    return before as Position;
  }

  /** Resolves when an append that another process has in flight has ended. */
  async waitForAppend(): Promise<void> {
    const s = this.#database.schema;
    await this.#run(`select to_json(${COMMIT_AT_ONCE})::text as json from ${s}.logs where name = $1 for share`, []);
  }

  /** Reads the records after a sequence, up to a bound in bytes. */
  async read(after: number): Promise<Page> {
    const rows = await this.#run<Head | StoredRecord>(callOf(this.#database.schema, READ), [after]);
    const records = rows.filter(isRecord).toSorted(([one], [other]) => one - other);
    return { ...(rows.find((row) => !isRecord(row)) as Head), records };
  }

  /** Hides the records before a sequence, unless the log no longer has the record at `read`. `prune` deletes them. */
  async truncate(sequence: number, read: Position): Promise<void> {
    const s = this.#database.schema;
    await this.#run(
      `update ${s}.logs set first = $2 where name = $1 and first < $2
         and exists (select from ${s}.log_records where log = $1 and sequence = $3 and stamp = $4)
       returning to_json(${COMMIT_AT_ONCE})::text as json`,
      [sequence, read.sequence, read.stamp],
    );
  }

  /** Deletes one batch of hidden records, without a lock that appends wait for. Returns whether more are left. */
  async prune(): Promise<boolean> {
    const s = this.#database.schema;
    const [hasMore] = await this.#run<boolean>(
      `with head as (select first, ${COMMIT_AT_ONCE} from ${s}.logs where name = $1),
       batch as (
         select min(sequence) as low, max(sequence) as high
         from (select sequence, sum(length(record)) over (order by sequence) - length(record) as bytes_before
               from ${s}.log_records where log = $1 and sequence < (select first from head)
               order by sequence limit ${PAGE_RECORDS_MAX}) as r
         where bytes_before < ${PRUNE_BYTES}),
       deleted as (
         delete from ${s}.log_records
         where log = $1 and sequence between (select low from batch) and (select high from batch))
       select to_json(coalesce(high < first - 1, false))::text as json from batch, head`,
      [],
    );
    return hasMore === true;
  }

  #run<Row>(statement: string, values: readonly unknown[]): Promise<Row[]> {
    return this.#database.heartbeat(statement, [this.#name, ...values]);
  }
}

function isRecord(row: Head | StoredRecord): row is StoredRecord {
  return Array.isArray(row);
}
