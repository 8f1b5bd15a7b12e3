/**
 * Changes a schema that is in use. Every statement on a table queues behind a request for that table's lock, so a change
 * waits only briefly for each lock, rolls back, and tries again after a pause. The server enforces that wait, so a
 * process that ends leaves no request behind.
 */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import { sleep } from "../async/sleep.js";
import { StateManagerError } from "../errors.js";
import { codeOf } from "../mishaps.js";
import { realClock } from "../time/real-clock.js";
import { isLockTimeout } from "./errors.js";
import { queryJson, type SqlSession } from "./session.js";

export interface ChangeOptions {
  /** For how long a blocked change is tried again. @default 60000 */
  readonly timeoutMs?: number;
  /** Ends the attempts. */
  readonly signal?: AbortSignal;
  /** Called after each attempt that a lasting transaction or a running process has blocked. */
  readonly onBlocked?: (error: StateManagerError) => void;
}

/** A change throws it to be rolled back and tried again, like one that a lock has blocked. */
export class SchemaInUseError extends StateManagerError {}

interface LockHolder {
  readonly transaction: string;
  /** It omits the session's statement, which may contain secrets. */
  readonly description: string;
  /** The tables that the session vacuums. */
  readonly vacuumed: readonly string[] | null;
}

const TIMEOUT_MS = 60_000;
const LOCK_TIMEOUT_MS = 100;
/** Autovacuum yields to a request that has waited for `deadlock_timeout`, which is 1 s by default. */
const VACUUM_TIMEOUT_MS = 1_500;
/** The server ends the transaction of a process that has frozen while it holds locks. */
const IDLE_TIMEOUT_MS = 5_000;
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 1_000;
const NAMED_MAX = 3;
const DEADLOCK = "40P01";

/** The transactions that hold the lock `$3`, or have locked a table that the SQL in `$2` names. The oldest comes first. */
const HOLDERS = `select json_build_object(
    'transaction', virtualtransaction,
    'description', coalesce('the session with pid ' || l.pid, 'a prepared transaction') || ' (' || concat_ws(', ',
      'user ' || min(usename::text), 'application ' || nullif(min(application_name), ''), min(state),
      'open for ' || round(extract(epoch from now() - min(xact_start))) || ' s',
      coalesce('locks ' || string_agg(distinct relname::text, ' and '), 'migrates this schema')) || ')',
    'vacuumed', array_agg(relname) filter (where mode = 'ShareUpdateExclusiveLock' and relkind = 'r'))::text as json
  from pg_locks l left join pg_class c on c.oid = relation left join pg_stat_activity a on a.pid = l.pid
  where granted and database = (select oid from pg_database where datname = current_database())
    and (relnamespace = to_regnamespace($1) and relname::text in (select (regexp_matches($2, '"[.]([a-z0-9_]+)', 'g'))[1])
      or locktype = 'advisory' and objid = hashtext($3)::oid)
  group by virtualtransaction, l.pid order by min(xact_start)`;

/**
 * Runs `change` in a transaction, one process at a time. `s` is the schema, quoted.
 *
 * @throws StateManagerError that names the blocking sessions, if the time is over
 */
export async function changeSchema(
  session: SqlSession,
  s: string,
  change: (transaction: SqlSession) => Promise<unknown>,
  { timeoutMs = TIMEOUT_MS, signal, onBlocked }: ChangeOptions,
): Promise<void> {
  const untilMs = realClock.now() + timeoutMs;
  let holders: readonly LockHolder[] = [];
  let statement = "";
  const transaction: SqlSession = {
    query: (text, values) => {
      statement = text;
      return session.query(text, values);
    },
  };
  for (let failures = 1; ; failures += 1) {
    try {
      await begin(transaction, s, holders);
      await change(transaction);
      await session.query("commit");
      return;
    } catch (cause) {
      const isInUse = cause instanceof SchemaInUseError;
      if (!isInUse && !isLockTimeout(cause) && codeOf(cause) !== DEADLOCK) throw cause;
      await session.query("rollback");
      const earlier = new Set(holders.map((each) => each.transaction));
      // A role may lack the privilege to read the locks.
      holders = await queryJson<LockHolder>(session, HOLDERS, [s, statement, lockNameOf(s)]).catch(() => []);
      const lasting = holders.filter((each) => earlier.has(each.transaction));
      const error = isInUse ? cause : blockedError(s, lasting.length > 0 ? lasting : holders, cause);
      if (isInUse || lasting.length > 0) onBlocked?.(error);
      if (realClock.now() >= untilMs) throw error;
      await sleep(realClock, exponentialDelayMs(PAUSE_MIN_MS, PAUSE_MAX_MS, failures), signal);
      if (signal?.aborted === true) throw error;
    }
  }
}

/** The requests that make autovacuum yield hold up neither reads nor writes, so they may wait longer. */
async function begin(session: SqlSession, s: string, holders: readonly LockHolder[]): Promise<void> {
  await session.query(`begin isolation level read committed; set local statement_timeout = 0;
    set local idle_in_transaction_session_timeout = ${IDLE_TIMEOUT_MS}; set local lock_timeout = ${VACUUM_TIMEOUT_MS}`);
  await session.query("select pg_advisory_xact_lock(hashtext($1))", [lockNameOf(s)]);
  for (const table of holders.flatMap(({ vacuumed }) => vacuumed ?? []))
    await session.query(`lock table ${s}.${table} in share update exclusive mode`);
  await session.query(`set local lock_timeout = ${LOCK_TIMEOUT_MS}`);
}

function lockNameOf(s: string): string {
  return `fractal-tree ${s}`;
}

function blockedError(s: string, holders: readonly LockHolder[], cause: unknown): StateManagerError {
  const named = holders.slice(0, NAMED_MAX).map(({ description }) => description);
  return new StateManagerError(
    `a migration of the schema ${s} is blocked by ${named.join(" or ") || "another session's lock"}`,
    "let that transaction or dump finish, or end it",
    cause,
  );
}
