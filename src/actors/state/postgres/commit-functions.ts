/** The functions of `schema.ts` that store commits. They are part of its migrations, so their text never changes. */
import { PLANNING } from "../../../base/postgres/cached-statements.js";

/**
 * Stores the commits of several shards, except those that are fenced or repeat a key (AST1, AST3). `group-rows.ts`
 * explains the arguments. Repeated keys are rare, so keys are looked up only after their insert has failed.
 */
export function writeFunction(s: string): string {
  const insertKeys = `insert into ${s}.actor_keys (kind, id, key, shard, expires_at_ms)
        select _kind, _key_texts[i][1], _key_texts[i][2], _key_numbers[i][1], _key_numbers[i][2]
        from (select generate_series(1, array_length(_key_texts, 1)) i) w where _key_numbers[i][1] = any (_writing);`;
  return `
create function ${s}.actors_write(_kind text, _claims bigint[], _texts text[], _numbers bigint[], _snapshots bytea[],
  _key_texts text[], _key_numbers bigint[], _rest json, _bytes bytea)
returns text language plpgsql ${PLANNING} as $$
declare
  _held bigint[]; _writing bigint[]; _repeated json; _trim record;
begin
  _held := array(select _claims[c][1] from (select generate_series(1, array_length(_claims, 1)) c) w, lateral (
    select from ${s}.actor_shards where kind = _kind and shard = _claims[c][1] and token = _claims[c][2] for share) t);
  _writing := _held;
  if _key_texts is not null then
    begin
      ${insertKeys}
    exception when unique_violation then
      select json_agg(json_build_array(_key_numbers[i][1], _key_texts[i][1], _key_texts[i][2])) into _repeated
        from generate_subscripts(_key_texts, 1) i, lateral (
          select from ${s}.actor_keys where kind = _kind and id = _key_texts[i][1] and key = _key_texts[i][2] limit 1) k;
      _writing := array(select unnest(_held) except select (r ->> 0)::bigint from json_array_elements(_repeated) r);
      ${insertKeys}
    end;
  end if;
  if _texts is not null then
    insert into ${s}.actors (kind, id, status, version, states, tags, fields, note, format,
        shard, revision, wake_at_ms, expires_at_ms, created_at_ms, updated_at_ms, snapshot)
      select _kind, _texts[i][1], _texts[i][2], _texts[i][3], _texts[i][4]::jsonb,
        coalesce(_texts[i][5]::jsonb, '[]'), coalesce(_texts[i][6]::jsonb, '{}'), _texts[i][7], _texts[i][8],
        _numbers[i][1], _numbers[i][2], _numbers[i][3], _numbers[i][4], _numbers[i][5], _numbers[i][6], _snapshots[i]
      from (select generate_series(1, array_length(_texts, 1)) i) w where _numbers[i][1] = any (_writing)
      ${REPLACING_ACTOR};
  end if;
${commitRest(s)}
  return '{"held":[' || array_to_string(_held, ',') || '],"repeated":' || coalesce(_repeated::text, 'null') || '}';
end $$;`;
}

const REPLACING_ACTOR = `on conflict (kind, id) do update set status = excluded.status, version = excluded.version,
        revision = excluded.revision, states = excluded.states, tags = excluded.tags, fields = excluded.fields,
        note = excluded.note, wake_at_ms = excluded.wake_at_ms, expires_at_ms = excluded.expires_at_ms,
        created_at_ms = excluded.created_at_ms, updated_at_ms = excluded.updated_at_ms, format = excluded.format,
        snapshot = excluded.snapshot`;

/** As `actors_write`, with all rows as JSON. Only hosts that know no later migration call it. */
export function commitFunction(s: string): string {
  return `
create function ${s}.actors_commit(_kind text, _claims json, _actors json, _keys json, _rest json, _bytes bytea)
returns text language plpgsql ${PLANNING} as $$
declare
  _held integer[]; _writing integer[]; _repeated json; _trim record;
begin
  select coalesce(array_agg(c.s), '{}') into _held
    from json_to_recordset(_claims) c (s integer, t bigint),
      lateral (select token from ${s}.actor_shards where kind = _kind and shard = c.s for share) t
    where t.token = c.t;
  _writing := _held;
  if _keys is not null then
    select json_agg(json_build_array(w.s, w.i, w.k)) into _repeated
      from json_to_recordset(_keys) w (s integer, i text, k text),
        lateral (select from ${s}.actor_keys where kind = _kind and id = w.i and key = w.k limit 1) stored;
    if _repeated is not null then
      _writing := array(select unnest(_held) except select (r ->> 0)::integer from json_array_elements(_repeated) r);
    end if;
    insert into ${s}.actor_keys (kind, id, key, shard, expires_at_ms)
      select _kind, w.i, w.k, w.s, w.e from json_to_recordset(_keys) w (s integer, i text, k text, e bigint)
      where w.s = any (_writing);
  end if;
  if _actors is not null then
    insert into ${s}.actors (kind, id, shard, status, version, revision, states, tags, fields, note,
        wake_at_ms, expires_at_ms, created_at_ms, updated_at_ms, format, snapshot)
      select _kind, w.i, w.s, w.t, w.v, w.r, w.p, coalesce(w.g, '[]'), coalesce(w.x, '{}'), w.n,
        w.w, w.e, w.c, w.u, w.f, substr(_bytes, w.o, w.l)
      from json_to_recordset(_actors) w (s integer, i text, t text, v text, r bigint, p jsonb, g jsonb, x jsonb, n text,
        w bigint, e bigint, c bigint, u bigint, f text, o integer, l integer)
      where w.s = any (_writing)
      ${REPLACING_ACTOR};
  end if;
${commitRest(s)}
  return json_build_object('held', _held, 'repeated', _repeated);
end $$;`;
}

/** The part of a commit that most commits skip. */
function commitRest(s: string): string {
  return `  if _rest is not null then
    if _rest -> 'deletions' is not null then
      delete from ${s}.actors where kind = _kind and id = any (array(
        select w.i from json_to_recordset(_rest -> 'deletions') w (s integer, i text) where w.s = any (_writing)));
    end if;
    for _trim in select * from json_to_recordset(_rest -> 'trims') w (s integer, b text, q text, n bigint)
        where w.s = any (_writing) loop
      delete from ${s}.actor_messages
        where kind = _kind and shard = _trim.s and box = _trim.b and queue = _trim.q and sequence <= _trim.n;
    end loop;
    if _rest -> 'messages' is not null then
      insert into ${s}.actor_messages (kind, shard, box, queue, sequence, data)
        select _kind, w.s, w.b, w.q, w.n, substr(_bytes, w.o, w.l)
        from json_to_recordset(_rest -> 'messages') w (s integer, b text, q text, n bigint, o integer, l integer)
        where w.s = any (_writing);
    end if;
    if _rest -> 'counters' is not null then
      insert into ${s}.actor_counters (kind, shard, name, value)
        select _kind, w.s, w.k, w.n from json_to_recordset(_rest -> 'counters') w (s integer, k text, n bigint)
        where w.s = any (_writing)
        on conflict (kind, shard, name) do update set value = excluded.value;
    end if;
    if _rest -> 'deadLetters' is not null then
      insert into ${s}.actor_dead_letters (kind, shard, key, id, reason, at_ms, expires_at_ms, data)
        select _kind, w.s, w.k, w.i, w.r, w.a, w.e, substr(_bytes, w.o, w.l)
        from json_to_recordset(_rest -> 'deadLetters') w (s integer, k text, i text, r text, a bigint, e bigint,
          o integer, l integer)
        where w.s = any (_writing)
        on conflict (kind, shard, key) do update set id = excluded.id, reason = excluded.reason, at_ms = excluded.at_ms,
          expires_at_ms = excluded.expires_at_ms, data = excluded.data;
    end if;
  end if;`;
}
