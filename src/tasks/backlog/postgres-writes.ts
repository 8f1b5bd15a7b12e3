/** The statements by which the root changes the backlog and the records. Each does nothing from another position (BKW2). */
import { INBOX, type NewRow } from "../../../machines/tasks/backlog/contract.js";
import { INLINE_BYTES_MAX } from "../../../machines/tasks/requests.js";
import { FETCH_MS } from "../../../machines/tasks/limits/retention.js";
import { toTask } from "../../../machines/tasks/rows.js";
import type { CachedStatement } from "../../base/postgres/cached-statements.js";
import { GENERATION } from "../../base/postgres/generation.js";
import { bigints, booleans, byteas, texts, utf8 } from "./postgres-arrays.js";
import { encodeOutcome } from "./record-codec.js";
import { encodeRow } from "./row-codec.js";
import type { NumberedRecord, Position, Purge, TableChange } from "./table.js";

/** Takes `positionValues` as the first three parameters. */
export const IS_AT = `flushed = $1 and recorded = $2 and ${GENERATION} = $3`;
const POSITION_TYPES = ["bigint", "bigint", "text"];

const ROW_COLUMNS = "lane, number, created_ms, wake_ms, due_ms, id, key, type, task";
const ROW_TYPES = [...arrays("bigint", 5), ...arrays("bytea", 4)];

/** All but `id`, `number` and `needs`. */
const COPIED = [
  "key",
  "type",
  "task",
  "outcome",
  "attempts",
  "created_ms",
  "due_ms",
  "started_ms",
  "ended_ms",
  "state",
  "is_given_up",
];
const RECORD_COLUMNS = `id, ${COPIED.join(", ")}`;
const RECORD_TYPES = [...arrays("bytea", 5), ...arrays("bigint", 5), "text[]", "boolean[]", "bigint[]", "text[]"];

/** Each receipt is looked up by its key: with outdated statistics, a join would scan the table. */
export const WRITE: CachedStatement = {
  name: "backlog_write",
  parameters: [
    ...POSITION_TYPES,
    "bigint",
    ...arrays("bigint", 3),
    ...arrays("bytea", 2),
    ...ROW_TYPES,
    ...RECORD_TYPES,
  ],
  sql: (s) => `
    with moved as (update ${s}.task_backlog_position set flushed = $4, recorded = recorded + 1 where ${IS_AT} returning 1),
    taken as (
      delete from ${s}.task_backlog where exists (select from moved) and ctid = any (array(
        select (select ctid from ${s}.task_backlog b where b.lane = r.lane and b.number = r.number)
        from unnest($5::bigint[], $6::bigint[]) as r (lane, number)))),
    read as (delete from ${s}.task_inbox where exists (select from moved) and number = any ($7::bigint[])),
    forgotten as (
      delete from ${s}.task_records where exists (select from moved) and ctid = any (array(
        select (select ctid from ${s}.task_records r where r.id = wanted) from unnest($8::bytea[]) wanted
        union all
        select (select ctid from ${s}.task_records r where r.id = wanted and r.ended_ms + 0 is null)
        from unnest($9::bytea[]) wanted))),
    inserted as (
      insert into ${s}.task_backlog (${ROW_COLUMNS})
      select * from ${unnest(10, ROW_TYPES)} where exists (select from moved)),
    copied as (
      insert into ${s}.task_records as r (${RECORD_COLUMNS}, number, needs)
      select ${RECORD_COLUMNS}, number, needs::bytea[]
      from ${unnest(10 + ROW_TYPES.length, RECORD_TYPES)} as added (${RECORD_COLUMNS}, number, needs)
      where exists (select from moved)
      on conflict (id) do update set (${COPIED.join(", ")}, needs, number) = (${copiedOf("excluded")}, excluded.needs,
        case when r.created_ms = excluded.created_ms then r.number else excluded.number end)
      where (${copiedOf("r")}) is distinct from (${copiedOf("excluded")}))
    select 'true' as json from moved`,
};

export function writeValues(from: Position, change: TableChange): unknown[] {
  const { flushed, rows, receipts, records, absent, deleted } = change;
  const own = receipts.filter(([lane]) => lane !== INBOX);
  return [
    ...positionValues(from),
    flushed,
    bigints(own.map(([lane]) => lane)),
    bigints(own.map(([, number]) => number)),
    bigints(receipts.flatMap(([lane, number]) => (lane === INBOX ? number : []))),
    byteas(deleted.map(utf8)),
    byteas(absent.map(utf8)),
    ...rowValues(rows),
    ...recordValues(records),
  ];
}

/** It reads one more record than it may delete, to tell when the oldest remaining one ended. */
export const PURGE: CachedStatement = {
  name: "backlog_purge",
  parameters: [...POSITION_TYPES, "text[]", "bytea[]", "bigint", "bigint", "bigint", "bigint", "bigint"],
  sql: (s) => `
    with held as (select from ${s}.task_backlog_position where ${IS_AT} for update),
    excess as (select coalesce(sum(count), 0) - $9::bigint as rows from ${s}.task_counts where state = any ($4::text[])),
    oldest as (
      select candidate.*, row_number() over (order by ended_ms, number) as place
      from unnest($4::text[]) wanted, lateral (
        select ctid as tuple, ended_ms, number,
          ended_ms > $8::bigint and octet_length(outcome) > ${INLINE_BYTES_MAX} as may_be_fetched
        from ${s}.task_records
        where state = wanted and ended_ms >= $6::bigint and id not in (select unnest($5::bytea[]))
        order by ended_ms, number limit $10::bigint + 1) candidate),
    judged as (
      select tuple, ended_ms,
        place <= $10::bigint and (ended_ms <= $7::bigint or (place <= rows and may_be_fetched is not true)) as is_over
      from oldest, excess),
    deleted as (
      delete from ${s}.task_records
      where exists (select from held) and ctid = any (array(select tuple from judged where is_over)) returning 1)
    select json_build_object(
      'count', (select count(*) from deleted),
      'oldestMs', (select min(ended_ms) from judged where not is_over),
      'isOverCount', (select rows from excess) > (select count(*) from deleted))::text as json
    from held`,
};

export function purgeValues(at: Position, purge: Purge): unknown[] {
  const { states, inMemory, fromMs, untilMs, nowMs, countMax, limit } = purge;
  const times = [fromMs, untilMs, nowMs - FETCH_MS];
  return [...positionValues(at), texts(states), byteas(inMemory.map(utf8)), ...times, countMax, limit];
}

export function selectUnfinished(s: string): string {
  return `select to_json(encode(id, 'base64'))::text as json from ${s}.task_records
    where state in ('delayed', 'limited', 'waiting', 'running')`;
}

export function positionValues({ flushed, recorded, generation }: Position): unknown[] {
  return [flushed, recorded, generation];
}

function rowValues(rows: readonly NewRow[]): readonly (Buffer | null)[] {
  const tasks = rows.map(({ id, task }) => toTask(id, task));
  return [
    bigints(rows.map(({ lane }) => lane)),
    bigints(rows.map(({ number }) => number)),
    bigints(tasks.map(({ createdMs }) => Math.floor(createdMs))),
    bigints(rows.map(({ wakeMs }) => (wakeMs === null ? null : Math.ceil(wakeMs)))),
    bigints(tasks.map(({ createdMs, delayMs }) => Math.ceil(createdMs + delayMs))),
    byteas(tasks.map(({ id }) => utf8(id))),
    byteas(tasks.map(({ idempotencyKey }) => keyOf(idempotencyKey))),
    byteas(tasks.map(({ type }) => utf8(type))),
    byteas(rows.map(({ task }) => encodeRow(task))),
  ];
}

function recordValues(numbered: readonly NumberedRecord[]): readonly (Buffer | null)[] {
  const records = numbered.map(({ record }) => record);
  return [
    byteas(records.map(({ id }) => utf8(id))),
    byteas(records.map(({ key }) => keyOf(key))),
    byteas(records.map(({ type }) => utf8(type))),
    byteas(records.map(({ task }) => encodeRow(task))),
    byteas(records.map(encodeOutcome)),
    bigints(records.map(({ attempts }) => attempts)),
    bigints(records.map(({ createdMs }) => Math.floor(createdMs))),
    bigints(records.map(({ dueMs }) => Math.ceil(dueMs))),
    bigints(records.map(({ startedMs }) => wholeMs(startedMs))),
    bigints(records.map(({ endedMs }) => wholeMs(endedMs))),
    texts(records.map(({ state }) => state)),
    booleans(records.map(({ isGivenUp }) => isGivenUp)),
    bigints(numbered.map(({ number }) => number)),
    texts(records.map(({ needs }) => byteaArrayText(needs))),
  ];
}

function keyOf(key: string | null): Uint8Array | null {
  return key === null || key === "" ? null : utf8(key);
}

function wholeMs(ms: number | null): number | null {
  return ms === null ? null : Math.floor(ms);
}

/** An array argument cannot have arrays of different lengths, so each goes as text. */
function byteaArrayText(labels: readonly string[]): string | null {
  if (labels.length === 0) return null;
  return `{${labels.map((label) => `"\\\\x${Buffer.from(label).toString("hex")}"`).join()}}`;
}

function arrays(type: string, count: number): readonly string[] {
  return Array.from({ length: count }, () => `${type}[]`);
}

/** Makes rows of the array parameters from `first` on. */
function unnest(first: number, types: readonly string[]): string {
  return `unnest(${types.map((type, place) => `$${first + place}::${type}`).join(", ")})`;
}

function copiedOf(row: string): string {
  return COPIED.map((column) => `${row}.${column}`).join(", ");
}
