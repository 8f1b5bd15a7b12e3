/**
 * The tables and functions of durable actors in PostgreSQL. A released migration never changes.
 *
 * Commits and loads are functions, so that each is one round trip and the server plans it once per connection, also
 * behind a pooler. A plan may be made while the tables are empty, so the functions allow only index lookups.
 *
 * A commit locks its shards' rows `for share`, and a claim updates the row. So a claim waits for a commit that is in
 * flight, and a later commit sees the new token (AST2). A weaker lock would let the new owner miss that commit.
 */
import { PLANNING } from "../../../base/postgres/cached-statements.js";
import type { Ledger } from "../../../base/postgres/migrations.js";
import { WIRE_MARK } from "../../../base/postgres/wire-upgrade.js";
import { commitFunction, writeFunction } from "./commit-functions.js";

export const LEDGER: Ledger = {
  table: "actor_migrations",
  migrations: [
    {
      name: "durable actors",
      oldestReader: 1,
      sql: (s) =>
        [actorTables, deliveryTables, claimFunction, loadFunction, commitFunction, expireFunction]
          .map((sql) => sql(s))
          .join("\n"),
    },
    { name: "commits with binary arguments", oldestReader: 1, sql: writeFunction },
    WIRE_MARK,
  ],
};

function actorTables(s: string): string {
  return `
create table ${s}.actor_kinds (
  kind text collate "C" primary key,
  shards integer not null,
  identity text not null
);
create table ${s}.actor_shards (
  kind text collate "C" not null,
  shard integer not null,
  token bigint not null,
  claimed_at timestamptz not null default now(),
  primary key (kind, shard)
);
create table ${s}.actors (
  kind text collate "C" not null,
  id text collate "C" not null,
  shard integer not null,
  status text not null,
  version text not null,
  revision bigint not null,
  states jsonb not null,
  tags jsonb not null,
  fields jsonb not null,
  note text,
  wake_at_ms bigint,
  expires_at_ms bigint,
  created_at_ms bigint not null,
  updated_at_ms bigint not null,
  format text not null,
  snapshot bytea not null,
  primary key (kind, id)
) with (fillfactor = 80);
create index actors_wake on ${s}.actors (kind, shard, wake_at_ms, id) where wake_at_ms is not null;
create index actors_expiry on ${s}.actors (kind, shard, expires_at_ms) where expires_at_ms is not null;
create index actors_paused on ${s}.actors (kind, id) where status = 'paused';
create index actors_search on ${s}.actors using gin (states jsonb_path_ops, tags jsonb_path_ops, fields jsonb_path_ops)
  with (gin_pending_list_limit = 256);`;
}

/** The index of the keys' expiry is partial only so that the planner never takes it for the lookup of a key. */
function deliveryTables(s: string): string {
  return `
create table ${s}.actor_keys (
  kind text collate "C" not null,
  id text collate "C" not null,
  key text collate "C" not null,
  shard integer not null,
  expires_at_ms bigint,
  primary key (kind, id, key)
);
create index actor_keys_expiry on ${s}.actor_keys (kind, shard, expires_at_ms) where expires_at_ms is not null;
create table ${s}.actor_counters (
  kind text collate "C" not null,
  shard integer not null,
  name text collate "C" not null,
  value bigint not null,
  primary key (kind, shard, name)
) with (fillfactor = 50);
create table ${s}.actor_messages (
  kind text collate "C" not null,
  shard integer not null,
  box text collate "C" not null,
  queue text collate "C" not null,
  sequence bigint not null,
  data bytea not null,
  primary key (kind, shard, box, queue, sequence)
);
create table ${s}.actor_dead_letters (
  kind text collate "C" not null,
  shard integer not null,
  key text collate "C" not null,
  id text not null,
  reason text not null,
  at_ms bigint not null,
  expires_at_ms bigint not null,
  data bytea not null,
  primary key (kind, shard, key)
);`;
}

/** Tokens follow the server's clock, so that they also grow after a restore. Returns null to a reader that is too old. */
function claimFunction(s: string): string {
  return `
create function ${s}.actors_claim(_kind text, _shard integer, _reader integer) returns text language plpgsql as $$
declare
  _token bigint := floor(extract(epoch from clock_timestamp()) * 1000)::bigint * 1000;
begin
  if exists (select from ${s}.actor_migrations where oldest_reader > _reader) then return 'null'; end if;
  insert into ${s}.actor_shards as t (kind, shard, token) values (_kind, _shard, _token)
    on conflict (kind, shard) do update set token = greatest(t.token + 1, excluded.token), claimed_at = now()
    returning t.token into _token;
  return json_build_object(
    'token', _token,
    'counters', array(select json_build_array(name, value) from ${s}.actor_counters where kind = _kind and shard = _shard),
    'outboxQueues', array(
      select distinct queue from ${s}.actor_messages where kind = _kind and shard = _shard and box = 'outbox'));
end $$;`;
}

/** Must list the fields as `ActorRow` does. */
function loadFunction(s: string): string {
  return `
create function ${s}.actors_load(_kind text, _ids json, _keys json, _shards json) returns text
language plpgsql stable ${PLANNING} as $$
declare
  _actors json; _stored json; _tokens json;
begin
  if _ids is not null then
    select json_agg(json_build_array(a.id, a.status, a.version, a.revision, a.states, a.tags, a.fields, a.note,
        a.wake_at_ms, a.expires_at_ms, a.created_at_ms, a.updated_at_ms, a.format, encode(a.snapshot, 'base64')))
      into _actors
      from json_array_elements_text(_ids) w (id),
        lateral (select * from ${s}.actors where kind = _kind and id = w.id limit 1) a;
  end if;
  if _keys is not null then
    select json_agg(json_build_array(w.i, w.k)) into _stored
      from json_to_recordset(_keys) w (i text, k text),
        lateral (select from ${s}.actor_keys where kind = _kind and id = w.i and key = w.k limit 1) stored;
  end if;
  if _shards is not null then
    select json_agg(json_build_array(t.shard, t.token)) into _tokens
      from json_array_elements_text(_shards) w (shard),
        lateral (select * from ${s}.actor_shards where kind = _kind and shard = w.shard::integer limit 1) t;
  end if;
  return json_build_object('actors', _actors, 'keys', _stored, 'tokens', _tokens);
end $$;`;
}

/** Returns null if the claim is fenced. */
function expireFunction(s: string): string {
  const due = (table: string): string => `
    delete from ${s}.${table} where ctid = any (array(
      select ctid from ${s}.${table} where kind = _kind and shard = _shard and expires_at_ms <= _now
      order by expires_at_ms limit _limit))`;
  return `
create function ${s}.actors_expire(_kind text, _shard integer, _token bigint, _now bigint, _limit integer) returns text
language plpgsql ${PLANNING} as $$
declare
  _keys integer; _letters integer; _ids text[];
begin
  perform from ${s}.actor_shards where kind = _kind and shard = _shard and token = _token for share;
  if not found then return 'null'; end if;
  ${due("actor_keys")};
  get diagnostics _keys = row_count;
  ${due("actor_dead_letters")};
  get diagnostics _letters = row_count;
  with deleted as (${due("actors")} returning id) select coalesce(array_agg(id), '{}') into _ids from deleted;
  return json_build_object('ids', _ids, 'hasMore', greatest(_keys, _letters, cardinality(_ids)) >= _limit);
end $$;`;
}
