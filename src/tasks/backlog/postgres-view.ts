/**
 * The view `tasks`, which shows each task once: from the backlog, else from its record, else from the inbox. Its
 * columns are a public interface.
 *
 * Its shape is made for the planner. The parts of the union have no `where`, and say in `is_shown` which rows count:
 * only then does a join with a user's table reach their indexes. Values are decoded outside the union, so only for the
 * rows that a query returns. The indexed times are computed inside it, or PostgreSQL 12 fails to plan a sort by them.
 */
import { PLANNING } from "../../base/postgres/cached-statements.js";
import type { OptionalObject } from "../../base/postgres/optional-objects.js";
import { isKeptAt, wasKeptAtCall } from "./postgres-duplicates.js";

const NOW_MS = "(select floor(extract(epoch from statement_timestamp()) * 1000)::bigint)";

/** The places in the stored tuples. */
const TASK = { type: 0, terms: 1, createdMs: 4, input: 6 } as const;
const OUTCOME = { end: 0, failures: 1 } as const;
const END = { message: 1, result: 3 } as const;
const STAND = { attempts: 7 } as const;

export const TASKS_VIEW: OptionalObject = {
  kind: "view",
  name: "tasks",
  state: (s) => `case
    when ${viewCalls(s, "task_inbox_row_is_new(bigint)")} then 'present'
    when ${viewCalls(s, "task_due_ms(bytea, bigint)")} then 'missing'
    when to_regclass('${s}.tasks') is null and to_regtype('${s}.tasks') is null then 'missing'
    else 'taken' end`,
  // Replacing a view keeps its grants, but not the options that a user has set.
  sql: (s) => `${newRowCheck(s)}
    do $view$
    declare options text := (select array_to_string(reloptions, ',') from pg_class where oid = to_regclass('${s}.tasks'));
    begin
      ${tasksView(s)}
      if options is not null then execute 'alter view ${s}.tasks set (' || options || ')'; end if;
    end $view$`,
};

/** The functions that the view calls tell it from a view of the user, and from that of release 0.3.0. */
function viewCalls(s: string, signature: string): string {
  return `exists (select from pg_rewrite r join pg_depend on classid = 'pg_rewrite'::regclass and objid = r.oid
    where ev_class = to_regclass('${s}.tasks') and refobjid = to_regprocedure('${s}.${signature}'))`;
}

function tasksView(s: string): string {
  const terms = `(case when is_json then ${s}.task_parse(task)->'options' else ${s}.task_json(task, ${TASK.terms}) end)`;
  const end = `${s}.task_json(outcome, ${OUTCOME.end})`;
  const failure = `coalesce(${s}.task_json(outcome, ${OUTCOME.failures}), ${terms}->'retried'->'failures')->-1`;
  return `
    create or replace view ${s}.tasks as select
      id, type, state,
      coalesce(attempts, (${terms}->'retried'->'stand'->>${STAND.attempts})::integer, 0) as attempts,
      coalesce((${terms}->>'priority')::integer, 0) as priority,
      ${terms}->>'fairKey' as fair_key,
      ${terms}->'actor' as actor,
      case when is_json then ${s}.task_parse(task)->'input'
        else ${s}.task_value(${s}.task_json(task, ${TASK.input})) end as input,
      case when state = 'completed' then ${s}.task_value(${end}->${END.result}) end as result,
      case
        when state = 'completed' then null
        when ended_ms is null or (state = 'dead' and ${failure}->'atMs' = to_jsonb(ended_ms)) then ${failure}->>'message'
        else ${end}->>${END.message} end as error,
      created_at, ${time("due_ms")} as due_at,
      ${time("started_ms")} as started_at, ended_at
    from (${[...recordRows(s), backlogRows(s), inboxRows(s)].join(" union all ")}) stored
    where is_shown;`;
}

/** For rows without the column `due_ms`: those of release 0.2.0, and of a rebuild. */
export function dueTime(s: string): string {
  return `
    create function ${s}.task_due_ms(task bytea, created_ms bigint) returns bigint language plpgsql immutable cost 20 as $body$
    declare terms jsonb := ${s}.task_json(task, ${TASK.terms});
    begin
      return ceil(greatest((terms->>'runAtMs')::numeric, created_ms + coalesce((terms->>'delayMs')::numeric, 0)));
    exception when data_exception then return created_ms;
    end $body$;`;
}

/**
 * A delayed task becomes due without a root. It has its own part, so that other states are found by their index. A
 * task whose retention is over gives way to a new one with its id. `+ 0` keeps the planner from looking for the few
 * delayed records in an index of all times.
 */
function recordRows(s: string): readonly string[] {
  const isReplaced = `exists (select from ${s}.task_inbox i where i.id = r.id and not ${wasKeptAtCall(s)})`;
  const rows = (state: string, condition: string, plus = ""): string => `
    select ${s}.task_text(r.id) as id, ${textOf(s, "r.type")} as type, ${state} as state, r.attempts,
      ${time(`(r.created_ms ${plus})`)} as created_at, r.due_ms, r.started_ms, r.ended_ms,
      ${time(`(r.ended_ms ${plus})`)} as ended_at, false as is_json, r.task, r.outcome,
      ${condition} and not exists (select from ${s}.task_backlog b where b.id = r.id) as is_shown
    from ${s}.task_records r`;
  return [
    rows("r.state", `r.state <> 'delayed' and (${isKeptAt(s, NOW_MS)} or not ${isReplaced})`),
    rows(`case when r.due_ms > ${NOW_MS} then 'delayed' else 'waiting' end`, "r.state = 'delayed'", "+ 0"),
  ];
}

function backlogRows(s: string): string {
  const due = `coalesce(b.due_ms, ${s}.task_due_ms(b.task, b.created_ms))`;
  const state = `case
    when ${due} > ${NOW_MS} then 'delayed'
    when b.lane in (select unnest(limited_lanes) from ${s}.task_queue_status where is_only) then 'limited'
    else 'waiting' end`;
  return `
    select ${s}.task_text(b.id), ${typeOf(s, "b")}, ${state}, null::integer,
      ${time("b.created_ms")}, ${due}, null::bigint, null::bigint, null::timestamptz, false, b.task, null::bytea, true
    from ${s}.task_backlog b`;
}

/**
 * A row whose id or key is taken will create no task. A row of a rebuild has its own time of creation. The inbox has no
 * index on `task_text`, which every role that inserts would have to execute.
 */
function inboxRows(s: string): string {
  const rebuilt = `case when i.type is null then nullif(${s}.task_json(i.task, ${TASK.createdMs}), '0')::bigint end`;
  const created = `coalesce(${rebuilt}, floor(extract(epoch from i.created_at) * 1000)::bigint)`;
  const due = `coalesce(i.due_ms, ${s}.task_due_ms(i.task, ${created}))`;
  return `
    select ${textOf(s, "i.id")}, ${typeOf(s, "i")}, case when ${due} > ${NOW_MS} then 'delayed' else 'waiting' end, null::integer,
      ${time(created)}, ${due}, null::bigint, null::bigint, null::timestamptz, i.format = 2, i.task, null::bytea,
      ${s}.task_inbox_row_is_new(i.number)
    from ${s}.task_inbox i`;
}

/**
 * Whether the id and key of an inbox's row are free. As subqueries of the view, the planner would charge these lookups
 * to every unread row, and compile even a query for one id (JIT). It has its owner's privileges, as the view does.
 */
function newRowCheck(s: string): string {
  const isFree = (column: string): string => `
    not exists (select from ${s}.task_records r where r.${column} = i.${column} and ${wasKeptAtCall(s)})
    and not exists (select from ${s}.task_backlog b where b.${column} = i.${column})
    and not exists (select from ${s}.task_inbox e where e.${column} = i.${column} and e.number + 0 < i.number
      and not exists (select from ${s}.task_records r where r.${column} = e.${column} and ${wasKeptAtCall(s, "e")}))`;
  return `
    create or replace function ${s}.task_inbox_row_is_new(inbox_number bigint) returns boolean language plpgsql stable cost 100
    security definer set search_path = pg_catalog, pg_temp ${PLANNING} as $body$
    begin
      return (select ${isFree("id")} and (i.key is null or ${isFree("key")})
        from ${s}.task_inbox i where i.number = inbox_number);
    end $body$;
    grant execute on function ${s}.task_inbox_row_is_new(bigint) to public;`;
}

function typeOf(s: string, row: string): string {
  return `coalesce(${textOf(s, `${row}.type`)}, ${s}.task_json(${row}.task, ${TASK.type}) #>> '{}')`;
}

/** As `task_text`, but saves the call for nearly all rows. `convert_from` has the collation C, which fits no index. */
function textOf(s: string, column: string): string {
  const hasNul = `position(decode('00', 'hex') in ${column}) > 0`;
  return `case when ${hasNul} then ${s}.task_text(${column}) else convert_from(${column}, 'UTF8') collate "default" end`;
}

/** An index serves a time of the view only if it has this expression. */
export function time(column: string): string {
  return `to_timestamp(${column} / 1000::float8)`;
}
