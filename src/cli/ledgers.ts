/** The tables that an application keeps in PostgreSQL, by part. */
import { HISTORY_LEDGER } from "../actors/state/postgres/history-schema.js";
import { INBOX_LEDGER } from "../actors/state/postgres/inbox-schema.js";
import { LEDGER as ACTOR_LEDGER } from "../actors/state/postgres/schema.js";
import { APP_LEDGER } from "../app/storage/app-schema.js";
import { LOG_LEDGER } from "../log/postgres/schema.js";
import type { Ledger } from "../base/postgres/migrations.js";
import { BACKLOG_LEDGER } from "../tasks/backlog/postgres-schema.js";
import { WORKFLOW_LEDGER } from "../workflows/state/postgres-schema.js";
import { SIGNAL_LEDGER } from "../workflows/state/postgres-signals.js";

export const LEDGERS: Readonly<Record<string, Ledger>> = {
  application: APP_LEDGER,
  log: LOG_LEDGER,
  backlog: BACKLOG_LEDGER,
  actors: ACTOR_LEDGER,
  history: HISTORY_LEDGER,
  posts: INBOX_LEDGER,
  workflows: WORKFLOW_LEDGER,
  signals: SIGNAL_LEDGER,
};
