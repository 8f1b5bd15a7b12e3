/** The presence records of a kind's hosts. They are counters of the shard -1, so they need no migration. */
import type { PresenceRecord } from "../state.js";
import { fromText, toText } from "./encoding.js";
import type { Statements } from "./statements.js";

const NOW_MS = "floor(extract(epoch from now()) * 1000)::bigint";
/** How long an expired record stays, so that the record of an idle host is not deleted and inserted in turns. */
const KEPT_MS = 60_000;

/** The parts named `may_…` change nothing. They fail if the user lacks a privilege that claims or commits need. */
export async function announce(sql: Statements, kind: string, name: string, ttlMs: number): Promise<PresenceRecord[]> {
  const s = sql.schema;
  const others = `${s}.actor_counters where kind = $1 and shard = -1 and name <> $2`;
  const [[records]] = (await sql.rows(
    `with own as (
         insert into ${s}.actor_counters (kind, shard, name, value) values ($1, -1, $2, ${NOW_MS} + $3)
         on conflict (kind, shard, name) do update set value = excluded.value),
       expired as (delete from ${s}.actor_counters where ctid = any (array(
         select ctid from ${others} and value < ${NOW_MS} - ${KEPT_MS} for update skip locked))),
       may_claim as (insert into ${s}.actor_shards select * from ${s}.actor_shards where false
         on conflict (kind, shard) do update set token = 0),
       may_write as (insert into ${s}.actors select * from ${s}.actors where false
         on conflict (kind, id) do update set revision = 0),
       may_add_keys as (insert into ${s}.actor_keys select * from ${s}.actor_keys where false)
     select json_build_array(
       array(select json_build_array(name, value) from ${others} and value > ${NOW_MS}),
       ${s}.actors_write($1, null, null, null, null, null, null, null, null))::text as json`,
    [kind, toText(name), Math.ceil(ttlMs)],
  )) as [[readonly (readonly [name: string, untilMs: number])[]]];
  return records.map(([other, untilMs]) => ({ name: fromText(other), untilMs }));
}
