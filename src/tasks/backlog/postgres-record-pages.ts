/** The root's reads of pages of records, for lists and for bulk redrives. */
import type {
  EndedPage,
  EndedRead,
  ListedRecord,
  ListRead,
  RecordFilter,
  StoredRow,
} from "../../../machines/tasks/backlog/contract.js";
import type { Page } from "../../../machines/tasks/requests.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import type { Database } from "../../base/postgres/database.js";
import { endedRecordOf, RECORD_FIELDS, type SelectedRecord, textOf } from "./postgres-record-reads.js";
import { decodeRow } from "./row-codec.js";
import { READ_BYTES_MAX } from "./table.js";

/** A row of the backlog has a `lane`, and a record has none. */
interface SelectedItem extends SelectedRecord {
  readonly lane: number | null;
  readonly number: number;
  readonly type: string;
  readonly state: TaskState;
  readonly sinceMs: number;
  /** How many items the page has before `READ_BYTES_MAX` cuts it. */
  readonly count: number;
}

interface SelectedEnd extends SelectedRecord {
  readonly endedMs: number;
  readonly number: number;
}

const ENDED_STATES: ReadonlySet<TaskState> = new Set(["completed", "dead", "cancelled", "expired"]);

/** The parameters of one statement. */
class Parameters {
  readonly values: unknown[] = [];

  /** Returns the SQL that stands for the value. */
  add(value: unknown, type: "bigint" | "bigint[]" | "bytea" | "text"): string {
    this.values.push(value);
    return `$${this.values.length}::${type}`;
  }
}

/** Selects the keys of the page first, and one more to see whether it is the last. Only then it reads the tasks. */
export async function readList(database: Database, read: ListRead): Promise<Page<StoredRow | ListedRecord>> {
  const s = database.schema;
  const parameters = new Parameters();
  const direction = read.isNewestFirst ? "desc" : "asc";
  const order = `ms ${direction}, source ${direction}, number ${direction}`;
  const end = parameters.add(read.offset + read.limit + 1, "bigint");
  const records = `select ${orderedTimeOf(read.filter)} as ms, 0 as source, number, null::bigint as lane, id
    from ${s}.task_records where ${conditionOf(read.filter, parameters)}
    order by ms ${direction}, number ${direction} limit ${end}`;
  const rows = `select created_ms as ms, 1 as source, number, lane, id
    from ${s}.task_backlog where lane = any (${parameters.add(`{${read.lanes.join()}}`, "bigint[]")})
    order by ms ${direction}, number ${direction} limit ${end}`;
  const keys = `(${records}) union all (${rows})
    order by ${order} offset ${parameters.add(read.offset, "bigint")} limit ${parameters.add(read.limit + 1, "bigint")}`;
  const items = `select keys.*, found.*, count(*) over () as count from (${keys}) keys, lateral (
      (select type, state, coalesce(ended_ms, case when state = 'running' then started_ms end, due_ms) as since_ms,
         case when ended_ms is null then '' else task end as task, case when ended_ms is not null then outcome end as outcome
       from ${s}.task_records where keys.source = 0 and id = keys.id limit 1)
      union all
      (select null, null, null, task, null from ${s}.task_backlog where lane = keys.lane and number = keys.number limit 1)) found`;
  const fields = `'lane', lane, 'number', number, 'type', encode(type, 'base64'), 'state', state, 'sinceMs', since_ms, 'count', count`;
  const selected = await database.rows<SelectedItem>(firstRecords(fields, items, order), parameters.values);
  const page = selected.slice(0, read.limit);
  return { items: page.map(itemOf), hasMore: (selected[0]?.count ?? 0) > page.length };
}

export async function readEnded(database: Database, read: EndedRead): Promise<EndedPage> {
  const parameters = new Parameters();
  const matches = matchesOf(database, read, parameters);
  const [afterMs, afterNumber] = read.after ?? [-1, 0];
  const page = `select id, ended_ms, number, task, outcome from ${matches}
    and (ended_ms, number) > (${parameters.add(afterMs, "bigint")}, ${parameters.add(afterNumber, "bigint")})
    order by ended_ms, number limit ${parameters.add(read.limit, "bigint")}`;
  const statement = firstRecords("'endedMs', ended_ms, 'number', number", page, "ended_ms, number");
  const selected = await database.rows<SelectedEnd>(statement, parameters.values);
  return {
    records: selected.map((each) => ({ ...recordOf(each), cursor: [each.endedMs, each.number] })),
    total: read.after === null ? await countMatches(database, read) : null,
  };
}

async function countMatches(database: Database, read: EndedRead): Promise<number> {
  const parameters = new Parameters();
  const statement = `select count(*)::text as json from ${matchesOf(database, read, parameters)}`;
  const [count = 0] = await database.rows<number>(statement, parameters.values);
  return count;
}

function matchesOf({ schema }: Database, { filter, untilMs }: EndedRead, parameters: Parameters): string {
  const until = parameters.add(Math.floor(untilMs), "bigint");
  return `${schema}.task_records where ended_ms <= ${until} and ${conditionOf(filter, parameters)}`;
}

/** `+ 0` keeps the planner from looking for the few unfinished records among all ended ones. */
function orderedTimeOf({ state }: RecordFilter): string {
  if (state === null) return "created_ms";
  return ENDED_STATES.has(state) ? "ended_ms" : "created_ms + 0";
}

function conditionOf(filter: RecordFilter, parameters: Parameters): string {
  const { state, taskType, capability, omitsGivenUp, keptAfter } = filter;
  const conditions: string[] = [];
  const time = (ms: number): string => parameters.add(ms, "bigint");
  if (state === null) {
    const keptAfterMs = `case state when 'dead' then ${time(keptAfter.deadMs)} else ${time(keptAfter.otherMs)} end`;
    conditions.push(`(ended_ms is null or ended_ms > ${keptAfterMs})`);
  } else {
    conditions.push(`state = ${parameters.add(state, "text")}`);
    const keptAfterMs = state === "dead" ? keptAfter.deadMs : keptAfter.otherMs;
    if (ENDED_STATES.has(state)) conditions.push(`ended_ms > ${time(keptAfterMs)}`);
  }
  if (taskType !== undefined) conditions.push(`type = ${parameters.add(Buffer.from(taskType), "bytea")}`);
  if (capability !== undefined) conditions.push(`${parameters.add(Buffer.from(capability), "bytea")} = any (needs)`);
  if (omitsGivenUp === true) conditions.push("is_given_up is not true");
  return conditions.join(" and ");
}

/** Selects as many of the records as fit into `READ_BYTES_MAX`, with these further fields. */
function firstRecords(fields: string, select: string, order: string): string {
  const bytes = "(octet_length(task) + coalesce(octet_length(outcome), 0))";
  return `select json_build_object(${RECORD_FIELDS}, ${fields})::text as json from (
      select *, sum(${bytes}) over (order by ${order} rows unbounded preceding) - ${bytes} as before
      from (${select}) selected) counted
    where before < ${READ_BYTES_MAX} order by ${order}`;
}

function itemOf(selected: SelectedItem): StoredRow | ListedRecord {
  const { lane, number, id, task, type, state, sinceMs } = selected;
  if (lane === null) return { ...recordOf(selected), type: textOf(type), state, sinceMs };
  return { lane, number, id: textOf(id), task: decodeRow(Buffer.from(task, "base64")) };
}

function recordOf(selected: SelectedRecord): Pick<ListedRecord, "id" | "ended"> {
  const record = selected.outcome === null ? null : endedRecordOf(selected);
  return record ?? { id: textOf(selected.id), ended: null };
}
