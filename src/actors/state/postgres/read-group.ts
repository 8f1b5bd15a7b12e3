/** Answers the reads of several shards of one kind with one call of `actors_load`. */
import type { ActorKey, Loaded, StoredActor } from "../state.js";
import { actorOf, type ActorRow, fromText, toJsonList } from "./encoding.js";
import type { ShardChecks, Tokens } from "./shard-checks.js";
import type { Statements } from "./statements.js";

export interface ShardRead {
  readonly ids: readonly string[];
  readonly keys: readonly ActorKey[];
  /** The shard whose token is wanted. That takes no lock, so it writes nothing. */
  readonly tokenOf: number | null;
}

export interface ShardReading extends Loaded {
  readonly token: number | undefined;
}

interface Answer {
  readonly actors: readonly ActorRow[] | null;
  readonly keys: readonly (readonly [id: string, key: string])[] | null;
  readonly tokens: Tokens;
}

/** A statement for more actors than this first asks for their sizes, which costs the server a plan. */
const UNSIZED_IDS_MAX = 32;
/** Such a statement loads no further actor once it has this many bytes. */
const LOAD_BYTES_MAX = 2_097_152;

export async function readGroup(
  checks: ShardChecks,
  kind: string,
  group: readonly ShardRead[],
): Promise<ShardReading[]> {
  const wanted = group.flatMap(({ ids }) => ids);
  const wantedKeys = group.flatMap(({ keys }) => keys.map(({ id, key }) => ({ i: id, k: key })));
  const shards = group.flatMap(({ tokenOf }) => tokenOf ?? []);
  const [answer, count]: readonly [Answer, number] =
    wanted.length === 0 && wantedKeys.length === 0
      ? [{ actors: null, keys: null, tokens: await checks.tokens.add({ kind, shards }) }, 0]
      : await load(checks.sql, wanted.length, [kind, toJsonList(wanted), toJsonList(wantedKeys), toJsonList(shards)]);
  const found = new Map((answer.actors ?? []).map((row) => [fromText(row[0]), row]));
  const stored = new Set((answer.keys ?? []).map(([id, key]) => `${fromText(id)}\0${fromText(key)}`));
  const tokens = new Map(answer.tokens);
  const unread = new Set(wanted.slice(count).filter((id) => !found.has(id)));
  return group.map(({ ids, keys, tokenOf }) => ({
    ...(unread.size > 0 && { unread: ids.filter((id) => unread.has(id)) }),
    actors: actorsOf(ids, found),
    keys: keys.filter(({ id, key }) => stored.has(`${id}\0${key}`)).map(({ id, key }) => ({ id, key })),
    token: tokenOf === null ? undefined : tokens.get(tokenOf),
  }));
}

/** Takes the arguments of `actors_load`. Returns its answer, and how many of the ids that covers; at least one. */
async function load(sql: Statements, ids: number, values: unknown[]): Promise<readonly [Answer, number]> {
  if (ids <= UNSIZED_IDS_MAX) return [await sql.call<Answer>("actors_load", values), ids];
  const [row] = await sql.rows<readonly [Answer, number]>(
    `select '[' || ${sql.schema}.actors_load($1, json_agg(id), $3, $4) || ',' || count(*) || ']' as json from (
       select w.id, sum(a.bytes) over (order by w.place rows between unbounded preceding and 1 preceding) as before
       from json_array_elements_text($2) with ordinality w (id, place) left join lateral (
         select octet_length(snapshot) as bytes from ${sql.schema}.actors where kind = $1 and id = w.id limit 1) a on true
     ) sized where coalesce(before, 0) < ${LOAD_BYTES_MAX}`,
    values,
  );
  return row as readonly [Answer, number];
}

function actorsOf(ids: readonly string[], found: ReadonlyMap<string, ActorRow>): Map<string, StoredActor> {
  const actors = new Map<string, StoredActor>();
  for (const id of ids) {
    const row = found.get(id);
    if (row !== undefined) actors.set(id, actorOf(row));
  }
  return actors;
}
