/** Writes the commits of several shards of one kind with one call of `actors_write`. Each shard gets its own outcome. */
import { functionCall } from "../../../base/postgres/cached-statements.js";
import type { ActorKey, Commit, CommitOutcome } from "../state.js";
import { fromText, toJsonList } from "./encoding.js";
import { GroupRows, type ShardCommit } from "./group-rows.js";
import { canWriteHistory, historyArguments, mayLackHistoryTable } from "./history.js";
import { isCausedByData, LOCKED_ANSWER_BYTES, type Statements, type Written } from "./statements.js";

interface Answer {
  /** The shards whose token was right. */
  readonly held: readonly number[];
  readonly repeated: readonly (readonly [shard: number, id: string, key: string])[] | null;
  /** The shards that repeat a key, if `repeated` is too large to be sent while they are locked. */
  readonly repeating?: readonly number[];
}

interface StoredKeys {
  readonly keys: readonly (readonly [id: string, key: string])[] | null;
}

const COMMITTED = { status: "committed" } as const;
const FENCED = { status: "fenced" } as const;

/** A statement takes about this many bytes, unless one shard's commit is larger. */
const GROUP_BYTES = 4_000_000;
const ROW_BYTES = 200;
/** What an entry of `repeated` takes besides its id and its key. */
const KEY_JSON_BYTES = 16;
/** Beyond this many actors, two statements are faster than one: the host runs steps while the server writes others. */
const GROUP_ACTORS = 128;

/** The part of a statement that a commit takes; 0 for a commit without changes. */
export function shareOf(changes: Commit): number {
  const { actors = [], deletions = [], keys = [], messages = [], trims = [], counters, deadLetters = [] } = changes;
  let bytes = ROW_BYTES * (deletions.length + keys.length + trims.length + (counters?.size ?? 0));
  bytes += ROW_BYTES * (changes.freedKeys?.length ?? 0);
  for (const { snapshot } of actors) bytes += ROW_BYTES + snapshot.length;
  for (const { data } of messages) bytes += ROW_BYTES + data.length;
  for (const { data } of deadLetters) bytes += ROW_BYTES + data.length;
  if (changes.history !== undefined) {
    bytes += ROW_BYTES * changes.history.deletions.length;
    for (const entry of changes.history.entries) bytes += ROW_BYTES + entry.bytes;
  }
  return Math.max(bytes / GROUP_BYTES, actors.length / GROUP_ACTORS);
}

/** Each shard may appear once. If the server rejects one shard's data, the others are written without it. */
export async function writeGroup(
  sql: Statements,
  kind: string,
  group: readonly ShardCommit[],
): Promise<CommitOutcome[]> {
  const rows = new GroupRows(group);
  let history = historyArguments(group);
  try {
    if (history !== null && mayLackHistoryTable(sql, group) && !(await canWriteHistory(sql))) history = null;
  } catch (error) {
    return group.map(() => ({ status: "failed", error: error as Error }));
  }
  const name = history === null ? "actors_write" : "actors_write_history";
  const values = [kind, ...rows.toArguments(), ...(history ?? [])];
  const written = await write(sql, name, values, group);
  if (written.status === "written") {
    const { row } = written;
    const { repeating } = row;
    if (repeating === undefined) return group.map(({ claim }) => outcomeOf(claim.shard, row));
    const outcomes = group.map(async ({ claim, changes }) =>
      repeating.includes(claim.shard) ? readDuplicates(sql, kind, changes) : outcomeOf(claim.shard, row),
    );
    return Promise.all(outcomes);
  }
  if (group.length === 1 || !isCausedByData(written)) return group.map(() => written);
  return (await Promise.all(group.map((commit) => writeGroup(sql, kind, [commit])))).flat();
}

function write(
  sql: Statements,
  name: string,
  values: unknown[],
  group: readonly ShardCommit[],
): Promise<Written<Answer>> {
  const freed = group.flatMap(({ claim, changes: { freedKeys = [] } }) =>
    freedKeys.map(({ id, key }) => ({ s: claim.shard, i: id, k: key })),
  );
  if (freed.length === 0 && !mayAnswerMuch(group)) return sql.write<Answer>(name, values);
  const call = functionCall(sql.schema, name, values.length);
  if (freed.length === 0) return sql.writeStatement<Answer>(withShortAnswer(call), values);
  const freeing = freeingKeys(call, sql.schema, values.length + 1);
  return sql.writeStatement<Answer>(
    withShortAnswer("select answer from stored"),
    [...values, toJsonList(freed)],
    freeing,
  );
}

/** A clause that makes the call, and deletes the keys of those shards whose commit it has stored. The kind is the first parameter. */
function freeingKeys(call: string, schema: string, parameter: number): string {
  return `with stored (answer) as materialized (${call}), freed as (
      delete from ${schema}.actor_keys using stored, json_to_recordset($${parameter}) as f (s integer, i text, k text)
      where kind = $1 and id = f.i and key = f.k and answer::jsonb -> 'held' @> to_jsonb(f.s)
        and not coalesce(answer::jsonb -> 'repeated' @> jsonb_build_array(jsonb_build_array(f.s)), false))
    `;
}

/** The answer lists each key that is stored already. */
function mayAnswerMuch(group: readonly ShardCommit[]): boolean {
  let bytes = 0;
  for (const { changes } of group) {
    for (const { id, key } of changes.keys ?? [])
      bytes += KEY_JSON_BYTES + Buffer.byteLength(id) + Buffer.byteLength(key);
  }
  return bytes > LOCKED_ANSWER_BYTES;
}

function withShortAnswer(call: string): string {
  return `select case when octet_length(answer) <= ${LOCKED_ANSWER_BYTES} or answer::json ->> 'repeated' is null then answer
      else json_build_object('held', answer::json -> 'held', 'repeated', null, 'repeating', array(
        select distinct (r ->> 0)::integer from json_array_elements(answer::json -> 'repeated') r))::text end as json
    from (${call}) written (answer)`;
}

/** Finds the keys for which a commit was rejected. Nothing of that commit is stored. */
async function readDuplicates(sql: Statements, kind: string, { keys = [] }: Commit): Promise<CommitOutcome> {
  const wanted = toJsonList(keys.map(({ id, key }) => ({ i: id, k: key })));
  try {
    const stored = await sql.call<StoredKeys>("actors_load", [kind, null, wanted, null]);
    if (stored.keys === null) return { status: "failed", error: new Error("the repeated keys have expired meanwhile") };
    return { status: "duplicate", keys: stored.keys.map(([id, key]) => ({ id: fromText(id), key: fromText(key) })) };
  } catch (error) {
    return { status: "failed", error: error as Error };
  }
}

function outcomeOf(shard: number, { held, repeated }: Answer): CommitOutcome {
  if (!held.includes(shard)) return FENCED;
  if (repeated === null) return COMMITTED;
  const keys: ActorKey[] = [];
  for (const [of, id, key] of repeated) if (of === shard) keys.push({ id: fromText(id), key: fromText(key) });
  return keys.length === 0 ? COMMITTED : { status: "duplicate", keys };
}
