/** Answers the reads of several shards of one kind with one call of `actors_load`. */
import type { ActorKey, Loaded, StoredActor } from "../state.js";
import { actorOf, type ActorRow, fromText, toJsonList } from "./encoding.js";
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
  readonly tokens: readonly (readonly [shard: number, token: number])[] | null;
}

export async function readGroup(sql: Statements, kind: string, group: readonly ShardRead[]): Promise<ShardReading[]> {
  const answer = await sql.call<Answer>("actors_load", [
    kind,
    toJsonList(group.flatMap(({ ids }) => ids)),
    toJsonList(group.flatMap(({ keys }) => keys.map(({ id, key }) => ({ i: id, k: key })))),
    toJsonList(group.flatMap(({ tokenOf }) => tokenOf ?? [])),
  ]);
  const found = new Map((answer.actors ?? []).map((row) => [fromText(row[0]), row]));
  const stored = new Set((answer.keys ?? []).map(([id, key]) => `${fromText(id)}\0${fromText(key)}`));
  const tokens = new Map(answer.tokens);
  return group.map(({ ids, keys, tokenOf }) => ({
    actors: actorsOf(ids, found),
    keys: keys.filter(({ id, key }) => stored.has(`${id}\0${key}`)).map(({ id, key }) => ({ id, key })),
    token: tokenOf === null ? undefined : tokens.get(tokenOf),
  }));
}

function actorsOf(ids: readonly string[], found: ReadonlyMap<string, ActorRow>): Map<string, StoredActor> {
  const actors = new Map<string, StoredActor>();
  for (const id of ids) {
    const row = found.get(id);
    if (row !== undefined) actors.set(id, actorOf(row));
  }
  return actors;
}
