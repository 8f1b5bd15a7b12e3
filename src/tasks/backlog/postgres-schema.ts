/** The tables of the task backlog in PostgreSQL. */
import { createFunctions } from "../../base/postgres/cached-statements.js";
import type { Ledger } from "../../base/postgres/migrations.js";
import { WIRE_MARK } from "../../base/postgres/wire-upgrade.js";
import { optionalIndex } from "../../base/postgres/optional-objects.js";
import { CREATE_TASK, inboxInsert } from "./postgres-create-task.js";
import { bufferDecoder, decoders } from "./postgres-decoders.js";
import { BACKLOG_STATEMENTS } from "./postgres-table.js";
import { dueTime, TASKS_VIEW, time } from "./postgres-view.js";

/**
 * Every role may execute these, also where the default privileges say otherwise: the view and `create_task` call them,
 * and they give no access to a task.
 */
const PUBLIC_FUNCTIONS = [
  "task_text(bytea)",
  "task_date(bytea)",
  "task_json(bytea, integer)",
  "task_value(jsonb)",
  "task_parse(bytea)",
  "task_due_ms(bytea, bigint)",
  "task_bytes_max()",
  "task_insert(integer, bytea, bytea, bytea, bytea, numeric, numeric, integer, integer)",
];

/**
 * Only the root writes `task_backlog` and its one row in `task_backlog_position`. Users' transactions write
 * `task_inbox`, which has no unique id, so that an open transaction holds up no other. A root leaves rows of a `format`
 * that it does not know to a newer one.
 *
 * Ids and keys are UTF-8, because they may contain NUL. The inbox counts from the time of its creation, so that the
 * receipts in a restored log name none of its rows.
 *
 * `task_records` has a copy of each task in the root's memory, and the ended tasks that have left it. `task_counts` says
 * how many ended records each type has in each state. Triggers keep it, so no statement that changes records counts.
 * The one row of `task_queue_status` has what the view and `create_task` cannot know without the root.
 *
 * Workers write `task_checkpoints`. A value is a MessagePack payload, and empty for `undefined`. The key has the name's
 * hash, because a long id and a long name together exceed an index entry. `marks` locates its `Buffer`s and errors.
 */
export const BACKLOG_LEDGER: Ledger = {
  table: "backlog_migrations",
  optional: [
    CREATE_TASK,
    TASKS_VIEW,
    optionalIndex("task_backlog_created", "task_backlog", () => "(created_ms, number)"),
    optionalIndex("task_backlog_text", "task_backlog", (s) => `(${s}.task_text(id))`),
    optionalIndex("task_records_text", "task_records", (s) => `(${s}.task_text(id))`),
    optionalIndex(
      "task_records_dead",
      "task_records",
      () => "(ended_ms, number) where state = 'dead' and is_given_up is not true",
    ),
    // The view `tasks` searches by timestamps, and the root by milliseconds.
    optionalIndex("task_records_created_at", "task_records", () => `(${time("created_ms")})`),
    optionalIndex("task_records_ended_at", "task_records", () => `(${time("ended_ms")})`),
    optionalIndex("task_records_type", "task_records", () => "(type, created_ms, number)"),
  ],
  migrations: [
    {
      name: "backlog",
      oldestReader: 1,
      sql: (s) => `
        create table ${s}.task_backlog (
          lane bigint not null,
          number bigint not null,
          created_ms bigint not null,
          wake_ms bigint,
          id bytea not null,
          key bytea,
          task bytea not null,
          primary key (lane, number)
        ) with (autovacuum_vacuum_scale_factor = 0.05);
        create index task_backlog_id on ${s}.task_backlog (id);
        create index task_backlog_key on ${s}.task_backlog (key) where key is not null;
        create index task_backlog_wake on ${s}.task_backlog (wake_ms, number) where wake_ms is not null;
        create table ${s}.task_backlog_position (
          is_only boolean primary key check (is_only),
          log text not null,
          flushed bigint not null
        ) with (fillfactor = 20);
        create table ${s}.task_inbox (
          number bigint generated always as identity primary key,
          format integer not null default 1,
          id bytea not null,
          key bytea,
          task bytea not null
        );
        create index task_inbox_id on ${s}.task_inbox (id);
        create index task_inbox_key on ${s}.task_inbox (key) where key is not null;
        select setval(pg_get_serial_sequence('${s}.task_inbox', 'number'), (extract(epoch from now()) * 1e6)::bigint);`,
    },
    {
      name: "records",
      oldestReader: 1,
      // The locks are taken together, so that other sessions' statements wait instead of causing a deadlock.
      sql: (s) => `
        lock table ${s}.task_backlog_position, ${s}.task_backlog, ${s}.task_inbox;
        create table ${s}.task_records (
          id bytea primary key,
          key bytea,
          type bytea not null,
          state text not null,
          number bigint not null,
          attempts integer not null,
          needs bytea[],
          created_ms bigint not null,
          due_ms bigint not null,
          started_ms bigint,
          ended_ms bigint,
          task bytea not null,
          outcome bytea
        ) with (autovacuum_vacuum_scale_factor = 0.05);
        create index task_records_key on ${s}.task_records (key) where key is not null;
        create index task_records_created on ${s}.task_records (created_ms, number);
        create index task_records_state on ${s}.task_records (state, ended_ms, number);
        create table ${s}.task_counts (
          type bytea,
          state text,
          count bigint not null,
          primary key (type, state)
        ) with (fillfactor = 20);
        ${countingTriggers(s)}
        alter table ${s}.task_backlog_position add recorded bigint not null default 0;
        alter table ${s}.task_backlog add type bytea, add due_ms bigint;
        alter table ${s}.task_inbox add created_at timestamptz;
        alter table ${s}.task_inbox alter created_at set default clock_timestamp();`,
    },
    {
      name: "tasks in SQL",
      oldestReader: 1,
      sql: (s) => `
        alter table ${s}.task_inbox add type bytea, add due_ms bigint;
        create table ${s}.task_queue_status (
          is_only boolean primary key check (is_only),
          value_bytes_max integer not null,
          limited_lanes bigint[] not null,
          ended_ms bigint not null,
          dead_ms bigint not null
        );
        ${decoders(s)}
        ${dueTime(s)}
        ${inboxInsert(s)}
        analyze ${s}.task_inbox; -- else the planner assumes hundreds of rows in an unused inbox, and avoids joins by index
        grant execute on function ${PUBLIC_FUNCTIONS.map((name) => `${s}.${name}`).join(", ")} to public;`,
    },
    {
      name: "given-up records",
      oldestReader: 1,
      sql: (s) => `
        alter table ${s}.task_records add is_given_up boolean;`,
    },
    {
      name: "checkpoints",
      oldestReader: 1,
      sql: (s) => `
        create table ${s}.task_checkpoints (
          id bytea,
          created_ms bigint,
          name_hash bytea,
          name bytea not null,
          stored_at timestamptz not null default clock_timestamp(),
          value bytea not null,
          primary key (id, created_ms, name_hash)
        ) with (autovacuum_vacuum_scale_factor = 0.05);
        ${copyGrants(`${s}.task_records`, `${s}.task_checkpoints`)}`,
    },
    {
      name: "checkpoint marks",
      oldestReader: 1,
      sql: (s) => `alter table ${s}.task_checkpoints add marks bytea;`,
    },
    { name: "statements as functions", oldestReader: 1, sql: (s) => createFunctions(s, BACKLOG_STATEMENTS) },
    WIRE_MARK,
    { name: "buffers", oldestReader: 1, sql: bufferDecoder },
  ],
};

/** Replicas and backups keep working after an upgrade, also if their roles have no default privileges. */
function copyGrants(from: string, to: string): string {
  return `
    do $body$ declare given record; begin
      for given in
        select privilege_type, case grantee when 0 then 'public' else grantee::regrole::text end as role
        from pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
        where oid = '${from}'::regclass and privilege_type in ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
      loop
        execute format('grant %s on ${to} to %s', given.privilege_type, given.role);
      end loop;
    end $body$;`;
}

function countingTriggers(s: string): string {
  const added = "select type, state, 1 as change from added where ended_ms is not null";
  const removed = "select type, state, -1 as change from removed where ended_ms is not null";
  const count = (changes: string): string => `
    insert into ${s}.task_counts as counts
    select type, state, sum(change) from (${changes}) changes group by type, state having sum(change) <> 0
    on conflict (type, state) do update set count = counts.count + excluded.count`;
  const trigger = (event: string, tables: string): string => `
    create trigger count_${event} after ${event} on ${s}.task_records ${tables}
    for each statement execute function ${s}.task_records_count();`;
  return `
    create function ${s}.task_records_count() returns trigger language plpgsql as $body$ begin
      case tg_op
        when 'INSERT' then ${count(added)};
        when 'UPDATE' then ${count(`${added} union all ${removed}`)};
        when 'DELETE' then ${count(removed)};
        when 'TRUNCATE' then delete from ${s}.task_counts;
      end case;
      return null;
    end $body$;
    ${trigger("insert", "referencing new table as added")}
    ${trigger("update", "referencing old table as removed new table as added")}
    ${trigger("delete", "referencing old table as removed")}
    ${trigger("truncate", "")}`;
}
