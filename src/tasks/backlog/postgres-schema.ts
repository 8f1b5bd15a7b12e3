/** The tables of the task backlog in PostgreSQL. */
import type { Ledger } from "../../base/postgres/migrations.js";
import { BACKLOG_STATEMENTS } from "./postgres-table.js";

/**
 * Only the root writes `task_backlog` and its one row in `task_backlog_position`. Users' transactions write
 * `task_inbox`, which has no unique id, so that an open transaction holds up no other. A root leaves rows of a `format`
 * that it does not know to a newer one.
 *
 * Ids and keys are UTF-8, because they may contain NUL. The inbox counts from the time of its creation, so that the
 * receipts in a restored log name none of its rows.
 */
export const BACKLOG_LEDGER: Ledger = {
  table: "backlog_migrations",
  statements: BACKLOG_STATEMENTS,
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
  ],
};
