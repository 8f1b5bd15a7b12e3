/** The tables of logs in PostgreSQL. */
import { createFunctions } from "../../base/postgres/cached-statements.js";
import type { Ledger } from "../../base/postgres/migrations.js";
import { LOG_STATEMENTS } from "./log-table.js";

/**
 * `logs` has one row for each log. An append locks it, so records become visible in the order of their sequences.
 * `stamp` is a random number of the latest append, which its records carry too. A reader that finds another stamp than
 * the one it has read knows that the database has lost records. Records before `first` are no part of the log, and
 * are deleted later.
 */
export const LOG_LEDGER: Ledger = {
  table: "log_migrations",
  migrations: [
    {
      name: "logs",
      oldestReader: 1,
      sql: (s) => `
        create table ${s}.logs (
          name text primary key,
          first bigint not null,
          last bigint not null,
          stamp text not null,
          previous_stamp text not null
        ) with (fillfactor = 20);
        create table ${s}.log_records (
          log text not null,
          sequence bigint not null,
          stamp text not null,
          record bytea not null,
          primary key (log, sequence)
        );
        alter table ${s}.log_records alter record set storage external;`,
    },
    { name: "statements as functions", oldestReader: 1, sql: (s) => createFunctions(s, LOG_STATEMENTS) },
  ],
};
