/** The tables and functions of workflows in PostgreSQL, as a list of migrations. */
import type { Ledger } from "../../base/postgres/migrations.js";
import { wireUpgrade } from "../../base/postgres/wire-upgrade.js";
import { optionalIndex } from "../../base/postgres/optional-objects.js";
import { surveyWithDigests } from "./postgres-survey-function.js";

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

/** The `queue_ms` of a parked run that has no timer. */
const NEVER = "9223372036854775807";

/**
 * `owner` and `due_ms` are for runs in format 1, where a parked run has a `due_ms` too. For a run in a later format both
 * are null, and its owner is in `owner_2`.
 *
 * `queue_ms` is the time since which, or from which, a run without an owner is ready. `is_unreported` marks a child
 * whose end its parent may not know yet. `deployed_at` orders the versions of a name by when each was last deployed.
 */
const queues = (s: string): string => `
alter table ${s}.workflow_states
  add owner_2 text,
  add queue_ms bigint,
  add is_parked boolean not null default false,
  add is_unreported boolean not null default false;
alter table ${s}.workflow_definitions add deployed_at timestamptz not null default now();`;

/** Replaces the first migration's function with one that maintains the new columns. */
const commitWithQueues = (s: string): string => `
create or replace function ${s}.workflow_commit(
  summaries jsonb[], writers text[], changes text[], plans text[], task_runs integer[], task_ids text[], task_statuses text[], tasks text[]
) returns boolean[] language plpgsql set enable_seqscan = off set jit = off set plan_cache_mode = force_generic_plan as $$
declare
  run jsonb;
  run_id text collate "C";
  run_version integer;
  run_due bigint;
  old_owner text;
  new_owner text;
  old_due bigint;
  queued bigint;
  parked boolean;
  unreported boolean;
  ids text[];
  versions integer[];
  won boolean[];
begin
  for n in 1 .. cardinality(summaries) loop
    run := summaries[n];
    run_id := run->>'id';
    run_version := (run->'version')::integer;
    run_due := (run->>'dueMs')::bigint;
    parked := run ? 'isParked';
    unreported := run->>'parent' is not null and run->>'endedMs' is not null;
    if coalesce((run->>'format')::integer, 1) = 1 then
      old_owner := run->>'owner';
      new_owner := null;
      old_due := case when parked then 0 else run_due end;
    else
      old_owner := null;
      new_owner := run->>'owner';
      old_due := null;
    end if;
    queued := case
      when run->>'owner' is not null then null
      when run_due = 0 then least((run->>'updatedMs')::bigint, floor(extract(epoch from now()) * 1000)::bigint)
      when parked then coalesce(run_due, ${NEVER})
      else run_due end;
    if run_version = 1 then
      insert into ${s}.workflow_states (workflow_id, name, status, version, plan_version, parent_id, owner, owner_2, tags,
        waits_for, due_ms, queue_ms, is_parked, is_unreported, created_ms, ended_ms, summary)
      values (run_id, run->>'name', run->>'status', 1, 1, run->>'parent', old_owner, new_owner, run->'tags',
        run->'waitsFor', old_due, queued, parked, unreported, (run->>'createdMs')::bigint, (run->>'endedMs')::bigint, run)
      on conflict do nothing;
    else
      update ${s}.workflow_states set
        status = run->>'status', version = run_version, plan_version = case plans[n] when 'null' then plan_version else run_version end,
        owner = old_owner, owner_2 = new_owner, reserved_by = null, waits_for = run->'waitsFor', due_ms = old_due,
        queue_ms = case when run_due = 0 and queued is not null then least(queue_ms, queued) else queued end,
        is_parked = parked, is_unreported = unreported, ended_ms = (run->>'endedMs')::bigint, summary = run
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

/** The survey of the second migration, which the third replaces. */
const survey = (s: string): string => `
create function ${s}.workflow_survey(me text, me_peer jsonb, lease_ms integer, now_ms bigint, free_max integer)
returns json language plpgsql set enable_seqscan = off set jit = off set plan_cache_mode = force_generic_plan as $$
declare
  mine text[] := array(select jsonb_array_elements_text(me_peer->'types'));
  awaited text[] := array(select 'executor:' || unnest(mine));
  until_ms bigint := greatest(now_ms, floor(extract(epoch from clock_timestamp()) * 1000)::bigint);
  alive text[];
  others json;
  elsewhere text[];
begin
  insert into ${s}.workflow_orchestrators (id, peer, alive_until) select me, me_peer, now() + lease_ms * interval '1 ms'
    where not exists (select from ${s}.workflow_orchestrators
      where id = me and peer = me_peer and alive_until > now() + lease_ms * interval '0.9 ms')
    on conflict (id) do update set peer = excluded.peer, alive_until = excluded.alive_until;
  delete from ${s}.workflow_orchestrators where id in (select id from ${s}.workflow_orchestrators
    where id <> me and alive_until < now() - interval '1 hour' for update skip locked);
  select coalesce(json_agg(peer), '[]'), array_append(array_agg(id), me) into others, alive
    from ${s}.workflow_orchestrators where id <> me and alive_until > now();
  elsewhere := array(select json_array_elements_text(json_array_elements(others)->'types') except select unnest(mine));
  return json_build_object(
    'peers', others,
    'owned', (select coalesce(json_agg(r), '[]') from (
      select workflow_id as id, version from ${s}.workflow_states where owner = me
      union all select workflow_id, version from ${s}.workflow_states where owner_2 = me) r),
    'free', (select coalesce(json_agg(r), '[]') from (
      (select workflow_id as id, owner, null as "nextExecutor" from ${s}.workflow_states
        where owner is not null and owner <> all(alive) limit free_max)
      union all (select workflow_id, owner_2, null from ${s}.workflow_states
        where owner_2 is not null and owner_2 <> all(alive) limit free_max)
      union all (select workflow_id, null, null from ${s}.workflow_states where is_parked and waits_for ?| awaited limit free_max)
      union all (select workflow_id, null, summary->>'nextExecutor' from ${s}.workflow_states
        where owner is null and owner_2 is null and coalesce(queue_ms, due_ms) <= until_ms
          and (summary->>'dueMs')::bigint <= now_ms and coalesce(summary->>'nextExecutor', '') <> all(elsewhere)
        order by coalesce(queue_ms, due_ms) limit free_max)) r),
    'endedChildren', (select coalesce(json_agg(r), '[]') from (
      select workflow_id as id, parent_id as parent, version from ${s}.workflow_states c
      where is_unreported
        and coalesce((select coalesce(owner, owner_2) from ${s}.workflow_states where workflow_id = c.parent_id), me) = me
      order by ended_ms limit free_max) r));
end $$;`;

/** By the names that PostgreSQL has chosen for them in releases up to 0.3.0. */
const QUEUE_INDEXES = {
  workflow_states_owner_2_idx: "(owner_2) where owner_2 is not null",
  workflow_states_coalesce_idx:
    "(coalesce(queue_ms, due_ms)) where owner is null and owner_2 is null and coalesce(queue_ms, due_ms) is not null",
  workflow_states_waits_for_idx1: "using gin (waits_for) with (fastupdate = off) where is_parked",
  workflow_states_ended_ms_idx1: "(ended_ms) where is_unreported",
};

/** The length of a lease, which is stored with its peer. Null in a row of release 0.1.0. */
export const LEASE = "(peer->>'leaseMs')::bigint * interval '1 ms'";
/** A lease that was renewed while the server's clock was ahead. It would keep the runs of a dead process for that long. */
export const OVERLONG = `alive_until > clock_timestamp() + ${LEASE} + interval '1 s'`;

export const WORKFLOW_LEDGER: Ledger = {
  table: "workflow_migrations",
  optional: Object.entries(QUEUE_INDEXES).map(([name, sql]) => optionalIndex(name, "workflow_states", () => sql)),
  migrations: [
    { name: "runs, steps and history", oldestReader: 1, sql: (s) => tables(s) + commit(s) },
    {
      name: "ready queue, parked runs and deployed versions",
      oldestReader: 1,
      sql: (s) => queues(s) + commitWithQueues(s) + survey(s),
    },
    { name: "survey with digests and ranks", oldestReader: 1, sql: surveyWithDigests },
    wireUpgrade(4, {
      table: "workflow_orchestrators",
      isAlive: `alive_until > clock_timestamp() and (${OVERLONG}) is not true`,
      description: "'the orchestrator ' || id",
    }),
  ],
};
