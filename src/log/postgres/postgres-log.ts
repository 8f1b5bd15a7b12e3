/** Logs in PostgreSQL. */
import { callUser, surface, textOf, warningOf } from "../../base/mishaps.js";
import { atLeast, callable, delay, knownOptions } from "../../base/option-checks.js";
import { Database, type DatabaseOptions } from "../../base/postgres/database.js";
import { withDatabase } from "../../base/postgres/early-open.js";
import { assertPath } from "../../tree/protocol/path.js";
import type { Log, OpenLog } from "../log.js";
import { LogTable } from "./log-table.js";
import { OpenPostgresLog, type OpenPostgresLogOptions } from "./open-postgres-log.js";
import { LOG_LEDGER } from "./schema.js";

export interface PostgresLogOptions extends DatabaseOptions {
  /** How long the leader may be silent before another candidate takes over, in milliseconds; the same in all processes. @default 3_000 */
  readonly silenceMs?: number;
  /** How long a silent process keeps its locks and tasks, in milliseconds. @default 10_000 */
  readonly leaseMs?: number;
  /** Receives a warning when the database has lost records, or stays unusable. @default a process warning */
  readonly onWarning?: (warning: Error) => void;
}

export interface PostgresLog extends Log, AsyncDisposable {
  /** Creates or updates the tables. For deployments that set `autoMigrate: false`. @throws StateManagerError */
  migrate(): Promise<void>;
  /** Closes the connection that the log opened. Stop the nodes that use it first. */
  close(): Promise<void>;
}

const OPTIONS = ["connectionString", "pool", "schema", "autoMigrate", "silenceMs", "leaseMs", "onWarning"] as const;
const SILENCE_MIN_MS = 300;
/** That of a NATS server, so that a backup fits every other backend. */
const RECORD_BYTES_MAX = 1_048_576;
/** A designated successor has a tenth of `silenceMs` to notice a resignation and claim the log. */
const POLLS_PER_SILENCE = 25;
const STATEMENT_TIMEOUT_MIN_MS = 5_000;

/**
 * Stores logs in PostgreSQL 12 or newer, through the `pg` package. With `hosting`, the tasks, schedules, locks and the
 * store of a tree then live in the database. It connects at the first use, and then creates its tables.
 *
 * All logs of one `postgresLog()` share one connection, which may go through a pooler in transaction mode. Give a
 * backup its own `postgresLog()`, so that it does not delay heartbeats.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * await using log = postgresLog({ connectionString: "postgresql://localhost/shop" });
 * const root = createNode({ path: "shop", transport: memoryTransport(), ...hosting(log) });
 * ```
 */
export function postgresLog(options: PostgresLogOptions = {}): PostgresLog {
  knownOptions(options, OPTIONS);
  const { silenceMs = 3_000, leaseMs = 10_000, onWarning, ...address } = options;
  const warn = onWarning === undefined ? surface : warnerOf(callable("onWarning", onWarning));
  atLeast("silenceMs", delay("silenceMs", silenceMs), "the minimum for PostgreSQL", SILENCE_MIN_MS);
  const database = new Database(address, LOG_LEDGER, 0, Math.max(STATEMENT_TIMEOUT_MIN_MS, silenceMs), leaseMs);
  const opened = new Set<OpenLog>();
  const close = async (): Promise<void> => {
    await Promise.all(Array.from(opened, (log) => log.close()));
    await database.close();
  };
  const logs: PostgresLog = {
    silenceMs,
    leaseMs: delay("leaseMs", leaseMs),
    recordBytesMax: RECORD_BYTES_MAX,
    open: (name, reader) => {
      assertPath("name", name);
      const table = new LogTable(database, name);
      const timing = { silenceMs, pollMs: silenceMs / POLLS_PER_SILENCE };
      const log = new OpenPostgresLog({ name, table, reader, warn, ...timing });
      opened.add(log);
      void log.ended.then(() => opened.delete(log));
      return log;
    },
    migrate: () => database.migrate(),
    close,
    [Symbol.asyncDispose]: close,
  };
  return withDatabase(logs, database);
}

function warnerOf(onWarning: (warning: Error) => void): OpenPostgresLogOptions["warn"] {
  return (cause, what) => {
    const warning = warningOf(cause, `${what}: ${textOf(cause)}`);
    callUser(onWarning, warning, (thrown) => surface(thrown, "onWarning of postgresLog failed"));
  };
}
