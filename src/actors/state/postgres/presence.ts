/** The presence records of a kind's hosts. They are counters of the shard -1, so they need no migration. */
import type { PresenceRecord } from "../state.js";
import { fromText, toJsonList } from "./encoding.js";
import type { Statements } from "./statements.js";

const NOW_MS = "floor(extract(epoch from now()) * 1000)::bigint";
const DIGEST = "coalesce(sum(hashtextextended(name, 0)), 0)::text";
/** How long an expired record stays, so that the record of an idle host is not deleted and inserted in turns. */
const KEPT_MS = 60_000;

export interface Announcement {
  readonly kind: string;
  readonly name: string;
  readonly ttlMs: number;
  readonly known: Records | undefined;
}

type Records = readonly PresenceRecord[];
/** `records` is null if there are none, or if the announcement had this digest of their names. */
type Listing = readonly [digest: string, records: readonly (readonly [name: string, untilMs: number])[] | null];

const digests = new WeakMap<Records, string>();

/**
 * Writes the records with one statement, and returns for each the other records of its kind. The parts named `may_…`
 * change nothing. They fail if the user lacks a privilege that claims or commits need.
 */
export async function announce(sql: Statements, group: readonly Announcement[]): Promise<Records[]> {
  const s = sql.schema;
  const counters = `${s}.actor_counters c where shard = -1`;
  const given = group.map(({ kind, name, ttlMs, known }, place) => {
    const digest = digests.get(known ?? []) ?? "";
    return { place, kind, name, ttl: Math.ceil(ttlMs), digest };
  });
  const [[listings]] = (await sql.rows(
    `with given as (select * from json_to_recordset($1) g (place integer, kind text, name text, ttl bigint, digest text)),
       own as (
         insert into ${s}.actor_counters (kind, shard, name, value)
         select distinct on (kind, name) kind, -1, name, ${NOW_MS} + ttl from given order by kind, name, place desc
         on conflict (kind, shard, name) do update set value = excluded.value),
       expired as (delete from ${s}.actor_counters where ctid = any (array(
         select ctid from ${counters} and kind = any (array(select kind from given)) and value < ${NOW_MS} - ${KEPT_MS}
           and not exists (select from given g where g.kind = c.kind and g.name = c.name) for update skip locked))),
       may_claim as (insert into ${s}.actor_shards select * from ${s}.actor_shards where false
         on conflict (kind, shard) do update set token = 0),
       may_write as (insert into ${s}.actors select * from ${s}.actors where false
         on conflict (kind, id) do update set revision = 0),
       may_add_keys as (insert into ${s}.actor_keys select * from ${s}.actor_keys where false)
     select json_build_array(
       array(select (
           select json_build_array(${DIGEST}, case when ${DIGEST} <> g.digest then json_agg(json_build_array(name, value)) end)
           from ${counters} and kind = g.kind and name <> g.name and value > ${NOW_MS})
         from given g order by place),
       ${s}.actors_write('', null, null, null, null, null, null, null, null))::text as json`,
    [toJsonList(given)],
  )) as [[readonly Listing[]]];
  return listings.map((listing, place) => recordsOf(listing, group[place]?.known));
}

function recordsOf([digest, listed]: Listing, known: Records | undefined): Records {
  if (known !== undefined && digests.get(known) === digest) return known;
  const records = (listed ?? []).map(([name, untilMs]) => ({ name: fromText(name), untilMs }));
  digests.set(records, digest);
  return records;
}
