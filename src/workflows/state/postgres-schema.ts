/**
 * The tables of PostgreSQL, and how they come about. A migration only adds, so that older processes go on beside newer ones; one that
 * cannot do so says in the ledger which is the oldest version that may still use the database.
 */
import { StateManagerError } from "../../errors.js";
import type { SqlSession } from "./state-manager.js";

interface Migration {
  readonly name: string;
  readonly oldestReader: number;
  /** `s` is the schema, quoted. */
  readonly sql: (s: string) => string;
}

/** Rows change often: room beside each for its next version, and a vacuum that comes early. */
const HOT = "with (fillfactor = 60, autovacuum_vacuum_scale_factor = 0.05, autovacuum_vacuum_cost_limit = 1000)";

/** Users' values are `json`: `jsonb` refuses \u0000, and reorders keys. */
const tables = (s: string): string => `
create table ${s}.workflow_states (
  workflow_id text collate "C" primary key,
  name text not null,
  status text not null,
  version integer not null,
  plan_version integer not null,
  parent_id text collate "C",
  owner text,
  reserved_by text,
  tags jsonb not null,
  waits_for jsonb not null,
  due_ms bigint,
  created_ms bigint not null,
  ended_ms bigint,
  summary jsonb not null
) ${HOT};
create index on ${s}.workflow_states (created_ms, workflow_id);
create index on ${s}.workflow_states (owner) where owner is not null;
create index on ${s}.workflow_states (due_ms) where owner is null and due_ms is not null;
create index on ${s}.workflow_states (status, created_ms) where status <> 'completed';
create index on ${s}.workflow_states (ended_ms) where ended_ms is not null;
create index on ${s}.workflow_states (parent_id) where parent_id is not null;
create index on ${s}.workflow_states using gin (tags) where tags <> '[]';
create index on ${s}.workflow_states using gin (waits_for) where waits_for <> '[]';
create table ${s}.task_states (
  workflow_id text collate "C",
  task_id text collate "C",
  status text not null,
  state json not null,
  primary key (workflow_id, task_id)
) ${HOT};
create table ${s}.workflow_state_history (
  workflow_id text collate "C",
  version integer,
  change json not null,
  plan json,
  primary key (workflow_id, version)
);
create table ${s}.workflow_definitions (name text, version bigint, definition json not null, primary key (name, version));
create table ${s}.workflow_orchestrators (id text primary key, peer jsonb not null, alive_until timestamptz not null) ${HOT};`;

/**
 * Writes the next versions of several runs, and tells for each whether it was at the version before (WM1). A function keeps its plans without
 * prepared statements, which poolers lose; they must not be those for a table that was empty when they were made.
 */
const commit = (s: string): string => `
create function ${s}.workflow_commit(
  summaries jsonb[], writers text[], changes text[], plans text[], task_runs integer[], task_ids text[], task_statuses text[], tasks text[]
) returns boolean[] language plpgsql set enable_seqscan = off set jit = off set plan_cache_mode = force_generic_plan as $$
declare
  run jsonb;
  run_id text collate "C";
  run_version integer;
  ids text[];
  versions integer[];
  won boolean[];
begin
  for n in 1 .. cardinality(summaries) loop
    run := summaries[n];
    run_id := run->>'id';
    run_version := (run->'version')::integer;
    if run_version = 1 then
      insert into ${s}.workflow_states
        (workflow_id, name, status, version, plan_version, parent_id, owner, tags, waits_for, due_ms, created_ms, ended_ms, summary)
      values (run_id, run->>'name', run->>'status', 1, 1, run->>'parent', run->>'owner', run->'tags', run->'waitsFor',
        (run->>'dueMs')::bigint, (run->>'createdMs')::bigint, (run->>'endedMs')::bigint, run)
      on conflict do nothing;
    else
      update ${s}.workflow_states set
        status = run->>'status', version = run_version, plan_version = case plans[n] when 'null' then plan_version else run_version end,
        owner = run->>'owner', reserved_by = null, waits_for = run->'waitsFor',
        due_ms = (run->>'dueMs')::bigint, ended_ms = (run->>'endedMs')::bigint, summary = run
      where workflow_id = run_id and version = run_version - 1 and summary->'createdMs' = run->'createdMs'
        and (reserved_by is null or reserved_by = writers[n]);
    end if;
    won[n] := found;
    ids[n] := run_id;
    versions[n] := run_version;
  end loop;
  insert into ${s}.workflow_state_history (workflow_id, version, change, plan)
    select c.id, c.version, c.change::json, nullif(c.plan, 'null')::json
    from unnest(ids, versions, changes, plans, won) c(id, version, change, plan, is_won) where c.is_won;
  insert into ${s}.task_states (workflow_id, task_id, status, state)
    select ids[t.place], t.id, t.status, t.state::json
    from unnest(task_runs, task_ids, task_statuses, tasks) t(place, id, status, state) where won[t.place]
    on conflict (workflow_id, task_id) do update set status = excluded.status, state = excluded.state;
  return won;
end $$;`;

/** Its version is its place, from 1. One that was released never changes. */
const MIGRATIONS: readonly Migration[] = [
  { name: "runs, steps and history", oldestReader: 1, sql: (s) => tables(s) + commit(s) },
];

const SERVER_VERSION_MIN = 120_000;

/** How many migrations the database lacks. @throws StateManagerError if this process cannot use it, whatever it migrates */
export async function missingMigrations(session: SqlSession, s: string): Promise<number> {
  const { rows } = await session.query(
    `select current_setting('server_version_num')::integer as number, current_setting('server_version') as server, current_setting('server_encoding') as encoding,
       exists (select from pg_tables where schemaname = trim('"' from $1) and tablename = 'workflow_migrations') as "hasLedger"`,
    [s],
  );
  const { number, server, encoding, hasLedger } = rows[0] as {
    number: number;
    server: string;
    encoding: string;
    hasLedger: boolean;
  };
  if (number < SERVER_VERSION_MIN)
    throw new StateManagerError(`PostgreSQL ${server} is too old`, "use version 12 or newer");
  if (encoding !== "UTF8" && encoding !== "SQL_ASCII")
    throw new StateManagerError(
      `the database's encoding ${encoding} cannot keep every text`,
      "use a database with UTF8",
    );
  if (!hasLedger) return MIGRATIONS.length;
  const ledger = await session.query(
    `select count(*)::integer as version, max(oldest_reader) as oldest from ${s}.workflow_migrations`,
  );
  const { version, oldest } = ledger.rows[0] as { version: number; oldest: number };
  if (oldest <= MIGRATIONS.length) return Math.max(0, MIGRATIONS.length - version);
  throw new StateManagerError(
    `the schema ${s} is for readers from version ${oldest} on, and this process has ${MIGRATIONS.length}`,
    "update fractal-tree",
  );
}

/** One process at a time, all or nothing. */
export async function migrate(session: SqlSession, s: string): Promise<void> {
  await session.query("begin isolation level read committed");
  await session.query("select pg_advisory_xact_lock(hashtext($1))", [`fractal-tree ${s}`]);
  const missing = await missingMigrations(session, s);
  if (missing === MIGRATIONS.length) await createLedger(session, s);
  for (const [place, { name, oldestReader, sql }] of MIGRATIONS.entries()) {
    if (place < MIGRATIONS.length - missing) continue;
    await session.query(sql(s));
    await session.query(`insert into ${s}.workflow_migrations values ($1, $2, $3)`, [place + 1, name, oldestReader]);
  }
  await session.query("commit");
}

/** A user who was given a schema may lack the right to create one, which `if not exists` asks for all the same. */
async function createLedger(session: SqlSession, s: string): Promise<void> {
  const { rows } = await session.query(`select from pg_namespace where nspname = trim('"' from $1)`, [s]);
  if (rows.length === 0) await session.query(`create schema ${s}`);
  await session.query(`create table if not exists ${s}.workflow_migrations
    (version integer primary key, name text not null, oldest_reader integer not null, applied_at timestamptz not null default now())`);
}
