/** The root's statements on the backlog in PostgreSQL. */
import {
  type EndedCount,
  type EndedPage,
  type EndedRead,
  INBOX,
  type KeptAfter,
  type LaneRead,
  type ListedRecord,
  type ListRead,
  type PageRead,
  type StoredRow,
} from "../../../machines/tasks/backlog/contract.js";
import type { Page } from "../../../machines/tasks/requests.js";
import type { TaskTrend } from "../../../machines/tasks/reading/trend.js";
import { InvalidOptionError } from "../../base/errors.js";
import { type CachedStatement, callOf } from "../../base/postgres/cached-statements.js";
import type { Database } from "../../base/postgres/database.js";
import { GENERATION } from "../../base/postgres/generation.js";
import { floorSql, type InboxAnswer, InboxPoll } from "../../base/postgres/inbox-poll.js";
import { isJsonRow } from "./json-row.js";
import { deleteDuplicates } from "./postgres-duplicates.js";
import { readEnded, readList } from "./postgres-record-pages.js";
import {
  countEnded,
  endedRecordOf,
  READ_COUNTS,
  type SelectedRecord,
  selectEnded,
  textOf,
} from "./postgres-record-reads.js";
import { isSerialSql, serialValues } from "./postgres-serial-rows.js";
import { isCountedSql, Recount } from "./postgres-recount.js";
import { READ_PERIODS, TrendReader } from "./postgres-trend.js";
import { bigints, byteas, utf8 } from "./postgres-arrays.js";
import { IS_AT, positionValues, PURGE, purgeValues, selectUnfinished, WRITE, writeValues } from "./postgres-writes.js";
import { decodeRow } from "./row-codec.js";
import {
  type BacklogTable,
  type FindScope,
  type Found,
  type Position,
  type Purge,
  type Purged,
  type QueueStatus,
  READ_BYTES_MAX,
  type SerialRows,
  type TableChange,
  type TableStatus,
} from "./table.js";

type Selected = readonly [lane: number, number: number, id: string, task: string, insertedMs: number | null];

const MOVED_ROWS_MAX = 2_000;
/** The latest format of the inbox that this release reads. */
const IS_READABLE = "format <= 2";
const ROW = "json_build_array(lane, number, encode(id, 'base64'), encode(task, 'base64'), inserted_ms)::text as json";
const COLUMNS = "lane, number, id, task, null::bigint as inserted_ms";
const INBOX_COLUMNS = `${INBOX}::bigint as lane, number, id, task, ${msOf("created_at")} as inserted_ms`;

const FIND: Readonly<Record<FindScope, CachedStatement>> = { all: findIn("all"), backlog: findIn("backlog") };

const READ_LANES: CachedStatement = {
  name: "backlog_read_lanes",
  parameters: ["bigint[]", "bigint[]", "bigint[]"],
  sql: (s) =>
    firstRows(
      `select found.*, place from unnest($1::bigint[], $2::bigint[], $3::bigint[]) with ordinality r (lane, after, most, place),
         lateral (select ${COLUMNS} from ${s}.task_backlog
           where lane = r.lane and number > r.after order by number limit r.most) found`,
      "place, number",
    ),
};

const READ_INBOX: CachedStatement = {
  name: "backlog_read_inbox",
  parameters: ["bigint", "text", "bigint"],
  sql: (s) =>
    firstRows(
      `select ${INBOX_COLUMNS} from ${s}.task_inbox
       where ${IS_READABLE} and number >= ${floorSql(`${s}.task_inbox`, "number", "$2::text", "$3::bigint")}
       order by number limit $1`,
      "number",
    ),
};

/** A migration has this list, and the text of each statement with the constants in it. */
export const BACKLOG_STATEMENTS = [
  WRITE,
  PURGE,
  FIND.all,
  FIND.backlog,
  READ_LANES,
  READ_INBOX,
  READ_COUNTS,
  READ_PERIODS,
];

export class PostgresTable implements BacklogTable {
  readonly #database: Database;
  readonly #s: string;
  readonly #inbox: InboxPoll;
  readonly #recount: Recount;
  readonly #trend: TrendReader;
  /** Only roots write the backlog, so `status` keeps its first wake time until a call that may come with a change. */
  #firstWake: { ms?: number | null } = {};

  constructor(database: Database) {
    this.#database = database;
    this.#s = database.schema;
    this.#recount = new Recount(database);
    this.#trend = new TrendReader(database);
    this.#inbox = new InboxPoll(`${database.schema}.task_inbox`, "number", () => database.poll.stayActive());
  }

  async position(log: string): Promise<Position> {
    this.#mayHaveChanged();
    this.#inbox.forget();
    const [[owner, flushed, recorded, generation, isCounted]] = (await this.#database.rows(
      `insert into ${this.#s}.task_backlog_position as p values (true, $1, 0)
       on conflict (is_only) do update set log = p.log
       returning json_build_array(log, flushed, recorded, ${GENERATION}, ${isCountedSql(this.#s)})::text as json`,
      [log],
    )) as [[string, number, number, string, boolean]];
    if (owner === log) {
      await this.#recount.begin(isCounted);
      return { flushed, recorded, generation };
    }
    throw new InvalidOptionError(
      "schema",
      this.#s,
      `another schema, because the backlog in this one belongs to the log ${owner}`,
    );
  }

  async write(from: Position, change: TableChange): Promise<boolean> {
    this.#mayHaveChanged();
    const moved = await this.#database.rows(callOf(this.#s, WRITE), writeValues(from, change));
    return moved.length > 0;
  }

  async purge(at: Position, purge: Purge): Promise<Purged | null> {
    const countMax = this.#recount.check() ? purge.countMax : Number.MAX_SAFE_INTEGER;
    const [purged = null] = await this.#database.rows<Purged>(
      callOf(this.#s, PURGE),
      purgeValues(at, { ...purge, countMax }),
    );
    // A bound that has waited for the recount is applied by a later purge.
    return purged === null || countMax === purge.countMax ? purged : { ...purged, isOverCount: true };
  }

  async unfinishedIds(): Promise<readonly string[]> {
    const ids = await this.#database.rows<string>(selectUnfinished(this.#s));
    return ids.map((id) => Buffer.from(id, "base64").toString());
  }

  async moveToInbox(at: Position): Promise<number> {
    const s = this.#s;
    const [count = 0] = await this.#database.rows<number>(
      `with held as (select from ${s}.task_backlog_position where ${IS_AT} for update),
       deleted as (
         delete from ${s}.task_backlog where exists (select from held) and ctid = any (array(
           select ctid from ${s}.task_backlog order by lane, number limit ${MOVED_ROWS_MAX})) returning *),
       inserted as (insert into ${s}.task_inbox (id, key, task) select id, key, task from deleted order by number)
       select count(*)::text as json from deleted`,
      positionValues(at),
    );
    return count;
  }

  async status(): Promise<TableStatus> {
    const question = this.#inbox.ask<number>(
      (floor) => `(select min(number) from ${this.#s}.task_inbox where ${IS_READABLE} and number >= ${floor})`,
      (first) => first,
    );
    const firstWake = this.#firstWake;
    const wake = firstWake.ms === undefined ? `(select min(wake_ms) from ${this.#s}.task_backlog)` : firstWake.ms;
    const database = this.#database;
    const [inbox, wakeMs] = await database.poll.ask<[InboxAnswer<number>, number | null]>({
      database,
      expression: `json_build_array(${question.expression}, ${wake})`,
      values: [],
      alone: (statement) => database.rows(statement),
    });
    firstWake.ms = wakeMs;
    return { hasInbox: question.read(inbox) !== null, wakeMs };
  }

  async publish({ valueBytesMax, limitedLanes, endedMs, deadMs }: QueueStatus): Promise<void> {
    await this.#database.rows(
      `insert into ${this.#s}.task_queue_status values (true, $1, $2::bigint[], $3, $4)
       on conflict (is_only) do update set value_bytes_max = $1, limited_lanes = $2::bigint[], ended_ms = $3, dead_ms = $4`,
      [valueBytesMax, `{${limitedLanes.join()}}`, Math.ceil(endedMs), Math.ceil(deadMs)],
    );
  }

  async dropDuplicates(deleted: readonly string[]): Promise<void> {
    await this.#database.rows(deleteDuplicates(this.#s), [byteas(deleted.map(utf8))]);
  }

  nextPoll(signal: AbortSignal): Promise<void> {
    return this.#database.poll.next(signal);
  }

  async find(ids: readonly string[], keys: readonly string[], scope: FindScope = "all"): Promise<readonly Found[]> {
    const values = [byteas(ids.map(utf8)), byteas(keys.map(utf8))];
    const found = await this.#database.rows<Selected | SelectedRecord>(callOf(this.#s, FIND[scope]), values);
    return found.flatMap<Found>((each) => ("outcome" in each ? (endedRecordOf(each) ?? []) : storedRowOf(each)));
  }

  countEnded(): Promise<readonly EndedCount[]> {
    this.#recount.check();
    return countEnded(this.#database);
  }

  readLanes(reads: readonly LaneRead[]): Promise<readonly StoredRow[]> {
    const columns = (["lane", "after", "limit"] as const).map((name) => bigints(reads.map((read) => read[name])));
    return this.#read(callOf(this.#s, READ_LANES), columns);
  }

  /** The inputs are read last. */
  readPage({ lanes, after, limit, untilMs }: PageRead): Promise<readonly StoredRow[]> {
    const select = `select found.* from (
         select keys.* from unnest($1::bigint[], $4::bigint[]) cursors (wanted, passed), lateral (
           select lane, number from ${this.#s}.task_backlog
           where lane = wanted and number > passed and created_ms + 0 <= $3
           order by number limit $2) keys
         limit $2) page,
       lateral (select ${COLUMNS} from ${this.#s}.task_backlog where lane = page.lane and number = page.number limit 1) found`;
    const passed = lanes.map((lane) => after?.get(lane) ?? -1);
    return this.#read(firstRows(select, "number"), [bigints(lanes), limit, untilMs, bigints(passed)]);
  }

  readList(read: ListRead): Promise<Page<StoredRow | ListedRecord>> {
    return readList(this.#database, read);
  }

  readTrend(keptAfter: KeptAfter, nowMs: number): Promise<TaskTrend> {
    return this.#trend.read(keptAfter, nowMs);
  }

  readEnded(read: EndedRead): Promise<EndedPage> {
    return readEnded(this.#database, read);
  }

  readWoken(nowMs: number, limit: number): Promise<readonly StoredRow[]> {
    this.#mayHaveChanged();
    const select = `select ${COLUMNS}, wake_ms from ${this.#s}.task_backlog where wake_ms <= $1 order by wake_ms, number limit $2`;
    return this.#read(firstRows(select, "wake_ms, number"), [nowMs, limit]);
  }

  async now(): Promise<number> {
    const [nowMs] = await this.#database.rows<number>(`select ${msOf("clock_timestamp()")}::text as json`);
    return nowMs as number;
  }

  readInbox(limit: number): Promise<readonly StoredRow[]> {
    const { mark, number } = this.#inbox.floor;
    return this.#read(callOf(this.#s, READ_INBOX), [limit, mark, number]);
  }

  async countUnread(): Promise<readonly EndedCount[]> {
    const state = `case when due_ms > (select ${msOf("now()")}) then 'delayed' else 'waiting' end`;
    const counts = await this.#database.rows<EndedCount>(
      `select json_build_object('type', encode(coalesce(type, ''), 'base64'), 'state', state, 'count', count(*))::text as json
       from (select type, ${state} as state from ${this.#s}.task_inbox where ${IS_READABLE}) unread group by type, state`,
    );
    return counts.map((each) => ({ ...each, type: textOf(each.type) }));
  }

  async lastInInbox(rows: "any" | SerialRows): Promise<number | null> {
    const filter = rows === "any" ? IS_READABLE : `${IS_READABLE} and ${isSerialSql(this.#s)}`;
    const values = rows === "any" ? [] : serialValues(rows);
    const scan = this.#inbox.peek(
      (floor) => `(select max(number) from ${this.#s}.task_inbox where ${filter} and number >= ${floor})`,
    );
    const [[last]] = (await this.#database.rows(`select json_build_array(${scan})::text as json`, values)) as [
      [number | null],
    ];
    return last;
  }

  #mayHaveChanged(): void {
    this.#firstWake = {};
    this.#database.poll.stayActive();
  }

  async #read(statement: string, values: unknown[]): Promise<readonly StoredRow[]> {
    return (await this.#database.rows<Selected>(statement, values)).map(storedRowOf);
  }
}

function storedRowOf([lane, number, id, task, insertedMs]: Selected): StoredRow {
  const row = {
    lane,
    number,
    id: Buffer.from(id, "base64").toString(),
    ...contentOf(lane, Buffer.from(task, "base64")),
  };
  return insertedMs === null ? row : { ...row, insertedMs };
}

function contentOf(lane: number, bytes: Buffer): Pick<StoredRow, "task" | "json"> {
  return lane === INBOX && isJsonRow(bytes) ? { task: null, json: bytes.toString() } : { task: decodeRow(bytes) };
}

function msOf(timestamp: string): string {
  return `(extract(epoch from ${timestamp}) * 1000)::bigint`;
}

/** Selects as many of the rows as fit into `READ_BYTES_MAX`. */
function firstRows(select: string, order: string): string {
  return `select ${ROW} from (
      select *, sum(octet_length(task)) over (order by ${order} rows unbounded preceding) - octet_length(task) as before
      from (${select}) selected) counted
    where before < ${READ_BYTES_MAX} order by ${order}`;
}

/** Of the inbox's rows with one id or key, it finds the first. `+ 0` keeps the planner from scanning the primary key. */
function findIn(scope: FindScope): CachedStatement {
  const sql = (s: string): string => {
    const backlog = firstOfEach(`select ${COLUMNS} from ${s}.task_backlog where`);
    const inbox = firstOfEach(
      `select ${INBOX_COLUMNS} from ${s}.task_inbox where ${IS_READABLE} and`,
      "order by number + 0",
    );
    const rows = `select ${ROW} from (${scope === "all" ? `${backlog} union ${inbox}` : backlog}) found order by number`;
    return `(${rows}) union all ${selectEnded(s)}`;
  };
  return { name: `backlog_find_${scope}`, parameters: ["bytea[]", "bytea[]"], sql };
}

/**
 * Selects one row for each id in `$1` and each key in `$2`. The subquery hides their number from the planner, whose
 * estimates for a table that an import has just filled would make it compile the statement (JIT).
 */
function firstOfEach(select: string, order = ""): string {
  const by = (column: string, values: string): string =>
    `select found.* from unnest((select ${values}::bytea[])) wanted,
       lateral (${select} ${column} = wanted ${order} limit 1) found`;
  return `${by("id", "$1")} union ${by("key", "$2")}`;
}
