/**
 * The current `workflow_survey`, which renews an orchestrator's lease and returns its `SurveyAnswer`. The third migration
 * replaces that of the second under the same signature, so its grants stay.
 *
 * It offers an orchestrator only the runs whose format it reads. It reads the others' executors only if they have
 * changed, or a run is due.
 */

const IS_READABLE = "coalesce((summary->>'format')::integer, 1) <= (me_peer->>'readsFormat')::integer";
/** A sum, because each renewal changes the order of the rows. A row of a release up to 0.5.0 has no digest. */
const PEERS_DIGEST = "coalesce(sum(hashtextextended(coalesce(peer->>'digest', peer::text), 0)), 0)::text";

/** A run of a release up to 0.6.0 has no rank. `queue_ms` limits the rank from a clock that was ahead. */
export const RANK_MS = "least(queue_ms, coalesce((summary->'queue'->>'rankMs')::bigint, created_ms))";
export const DEMANDS = "(summary->'queue'->'demands')";

/** Every part reads an index, whatever the statistics say. */
export const surveyWithDigests = (s: string): string => `
create or replace function ${s}.workflow_survey(me text, me_peer jsonb, lease_ms integer, now_ms bigint, free_max integer)
returns json language plpgsql set enable_seqscan = off set jit = off set plan_cache_mode = force_generic_plan as $$
declare
  known_digest text := me_peer->>'peersDigest';
  until_ms bigint := greatest(now_ms, floor(extract(epoch from clock_timestamp()) * 1000)::bigint);
  lease interval := lease_ms * interval '1 ms';
  mine text[];
  awaited text[];
  alive text[];
  others json;
  peers_digest text;
begin
  if known_digest is null then
    insert into ${s}.workflow_orchestrators (id, peer, alive_until) select me, me_peer, now() + lease
      where not exists (select from ${s}.workflow_orchestrators
        where id = me and peer = me_peer and alive_until > now() + 0.9 * lease)
      on conflict (id) do update set peer = excluded.peer, alive_until = excluded.alive_until;
  else
    update ${s}.workflow_orchestrators set alive_until = now() + lease where id = me and alive_until <= now() + 0.9 * lease;
    select peer into me_peer from ${s}.workflow_orchestrators where id = me and peer->'digest' = me_peer->'digest';
    if not found then return null; end if;
    select ${PEERS_DIGEST}, array_append(array_agg(id), me) into peers_digest, alive
      from ${s}.workflow_orchestrators where id <> me and alive_until > now();
  end if;
  if known_digest is null or known_digest <> peers_digest then
    delete from ${s}.workflow_orchestrators where id in (select id from ${s}.workflow_orchestrators
      where id <> me and alive_until < now() - interval '1 hour' for update skip locked);
    select ${PEERS_DIGEST}, array_append(array_agg(id), me), coalesce(json_agg(peer), '[]') into peers_digest, alive, others
      from ${s}.workflow_orchestrators where id <> me and alive_until > now();
  end if;
  mine := array(select jsonb_array_elements_text(me_peer->'types'));
  awaited := array(select 'executor:' || unnest(mine));
  return json_build_object(
    'peers', others,
    'peersDigest', peers_digest,
    'owned', (select coalesce(json_agg(r), '[]') from (
      select workflow_id as id, version from ${s}.workflow_states where owner = me
      union all select workflow_id, version from ${s}.workflow_states where owner_2 = me) r),
    'free', (select coalesce(json_agg(r), '[]') from (
      (select workflow_id as id, owner, null as "nextExecutor", null::bigint as "rankMs", null::jsonb as demands
        from ${s}.workflow_states
        where owner is not null and owner <> all(alive) limit free_max)
      union all (select workflow_id, owner_2, null, null, null from ${s}.workflow_states
        where owner_2 is not null and owner_2 <> all(alive) and ${IS_READABLE} limit free_max)
      union all (select workflow_id, null, null, ${RANK_MS}, ${DEMANDS} from ${s}.workflow_states
        where is_parked and waits_for ?| awaited and ${IS_READABLE} limit free_max)
      union all (select workflow_id, null, summary->>'nextExecutor', ${RANK_MS}, ${DEMANDS} from ${s}.workflow_states
        where owner is null and owner_2 is null and coalesce(queue_ms, due_ms) <= until_ms
          and (summary->>'dueMs')::bigint <= now_ms and ${IS_READABLE}
          and coalesce(summary->>'nextExecutor', '') <> all(array(
            select jsonb_array_elements_text(peer->'types') from ${s}.workflow_orchestrators where id = any(alive)
            except select unnest(mine)))
        order by coalesce(queue_ms, due_ms) limit free_max)) r),
    'endedChildren', (select coalesce(json_agg(r), '[]') from (
      select workflow_id as id, parent_id as parent, version from ${s}.workflow_states c
      where is_unreported
        and coalesce((select coalesce(owner, owner_2) from ${s}.workflow_states where workflow_id = c.parent_id), me) = me
      order by ended_ms limit free_max) r));
end $$;`;
