/** Checkpoints in PostgreSQL. Workers read and write them without the root, so a value is written once. */
import { textOf as messageOf, WARNING_NAME } from "../../base/mishaps.js";
import type { Database } from "../../base/postgres/database.js";
import { isFailedLogin, isOutage } from "../../base/postgres/errors.js";
import { realClock } from "../../base/time/real-clock.js";
import type {
  CheckpointOwner,
  CheckpointStorage,
  EncodedValue,
  NewCheckpoint,
  OwnerPage,
  Retry,
  StoredCheckpoint,
} from "../checkpoints/storage.js";
import { textOf } from "./postgres-record-reads.js";

/** Takes `keyOf` as the first two parameters. */
const IS_OF_OWNER = "id = $1 and created_ms = $2";
const POSITION = "(extract(epoch from stored_at) * 1000000)::bigint";
const CONTENT = "json_build_array(encode(value, 'base64'), encode(marks, 'base64'))";
const PAGE_OWNERS = 500;
const WARNING_INTERVAL_MS = 60_000;

type Content = readonly [value: string, marks: string | null];

export class PostgresCheckpoints implements CheckpointStorage {
  readonly #database: Database;
  readonly #table: string;
  #warnedAtMs = -Infinity;

  constructor(database: Database) {
    this.#database = database;
    this.#table = `${database.schema}.task_checkpoints`;
  }

  async read(owner: CheckpointOwner): Promise<readonly StoredCheckpoint[]> {
    const rows = await this.#database.rows<[name: string, position: number, content: Content]>(
      `select json_build_array(encode(name, 'base64'), ${POSITION}, ${CONTENT})::text as json
       from ${this.#table} where ${IS_OF_OWNER}`,
      keyOf(owner),
    );
    return rows.map(([name, position, content]) => ({ name: textOf(name), position, ...bytesOf(content) }));
  }

  /** Unlike a select, the update also finds a row that was committed after the statement began (CKP1). */
  async add(owner: CheckpointOwner, { name, value, marks }: NewCheckpoint, retry: Retry): Promise<StoredCheckpoint> {
    const statement = `insert into ${this.#table} as c (id, created_ms, name_hash, name, value, marks)
      values ($1, $2, sha256($3), $3, $4, $5)
      on conflict (id, created_ms, name_hash) do update set stored_at = c.stored_at
      returning json_build_array(${POSITION},
        case when value <> $4 or marks is distinct from $5 then ${CONTENT} end)::text as json`;
    const values = [...keyOf(owner), Buffer.from(name), Buffer.from(value), marks && Buffer.from(marks)];
    const rows = await retry(() => this.#database.rows(statement, values));
    const [[position, earlier]] = rows as [[number, Content | null]];
    return { name, position, ...(earlier === null ? { value, marks } : bytesOf(earlier)) };
  }

  async names(owner: CheckpointOwner): Promise<readonly string[]> {
    const names = await this.#database.rows<string>(
      `select to_json(encode(name, 'base64'))::text as json from ${this.#table} where ${IS_OF_OWNER} order by stored_at`,
      keyOf(owner),
    );
    return names.map(textOf);
  }

  async remove(owner: CheckpointOwner): Promise<void> {
    await this.#database.rows(`delete from ${this.#table} where ${IS_OF_OWNER}`, keyOf(owner));
  }

  async ownersWithId(id: string): Promise<readonly CheckpointOwner[]> {
    const statement = `select distinct created_ms::text as json from ${this.#table} where id = $1`;
    const times = await this.#database.rows<number>(statement, [Buffer.from(id)]);
    return times.map((createdMs) => ({ id, createdMs }));
  }

  async owners(after: string | null): Promise<OwnerPage> {
    const start = after === null ? { id: "", createdMs: 0 } : (JSON.parse(after) as CheckpointOwner);
    const rows = await this.#database.rows<[string, number, boolean]>(
      selectOwners(this.#database.schema),
      keyOf(start),
    );
    const found = rows.map(([id, createdMs, isNeeded]) => ({ owner: { id: textOf(id), createdMs }, isNeeded }));
    const last = found.at(-1);
    const owners = found.filter(({ isNeeded }) => !isNeeded).map(({ owner }) => owner);
    return { owners, next: last === undefined ? null : JSON.stringify(last.owner) };
  }

  isOutage(error: unknown): boolean {
    if (isOutage(error)) return true;
    if (!this.#database.hasOpened || !isFailedLogin(error)) return false;
    this.#warnOfLogin(error);
    return true;
  }

  /** A worker without an application may use the database for nothing else, so no other part would report this. */
  #warnOfLogin(error: unknown): void {
    if (this.#database.isOfApp || realClock.now() - this.#warnedAtMs < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs = realClock.now();
    process.emitWarning(`checkpoints wait for a login: ${messageOf(error)}`, WARNING_NAME, "app.loginRejected");
  }
}

function bytesOf([value, marks]: Content): EncodedValue {
  return { value: Buffer.from(value, "base64"), marks: marks === null ? null : Buffer.from(marks, "base64") };
}

function keyOf({ id, createdMs }: CheckpointOwner): unknown[] {
  return [Buffer.from(id), createdMs];
}

/** Skips through the primary key from task to task, so the cost does not grow with a task's checkpoints. */
function selectOwners(s: string): string {
  const firstAfter = (position: string): string => `(select id, created_ms from ${s}.task_checkpoints
    where (id, created_ms) > (${position}) order by id, created_ms limit 1)`;
  const isTask = "t.id = page.id and t.created_ms + 0 = page.created_ms";
  return `with recursive owners as (
      ${firstAfter("$1::bytea, $2::bigint")}
      union all select later.* from owners o, lateral ${firstAfter("o.id, o.created_ms")} later)
    select json_build_array(encode(id, 'base64'), created_ms, coalesce(
      (select true from ${s}.task_backlog t where ${isTask} limit 1),
      (select state <> 'completed' from ${s}.task_records t where ${isTask}), false))::text as json
    from (select * from owners limit ${PAGE_OWNERS}) page order by id, created_ms`;
}
