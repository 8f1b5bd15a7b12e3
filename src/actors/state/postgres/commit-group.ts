/** Writes the commits of several shards of one kind with one call of `actors_write`. Each shard gets its own outcome. */
import type { ActorKey, Commit, CommitOutcome } from "../state.js";
import { fromText } from "./encoding.js";
import { GroupRows, type ShardCommit } from "./group-rows.js";
import { historyArguments } from "./history.js";
import { isCausedByData, type Statements } from "./statements.js";

interface Answer {
  /** The shards whose token was right. */
  readonly held: readonly number[];
  readonly repeated: readonly (readonly [shard: number, id: string, key: string])[] | null;
}

const COMMITTED = { status: "committed" } as const;
const FENCED = { status: "fenced" } as const;

/** A statement takes about this many bytes, unless one shard's commit is larger. */
const GROUP_BYTES = 4_000_000;
const ROW_BYTES = 200;
/** Beyond this many actors, two statements are faster than one: the host runs steps while the server writes others. */
const GROUP_ACTORS = 128;

/** The part of a statement that a commit takes; 0 for a commit without changes. */
export function shareOf(changes: Commit): number {
  const { actors = [], deletions = [], keys = [], messages = [], trims = [], counters, deadLetters = [] } = changes;
  let bytes = ROW_BYTES * (deletions.length + keys.length + trims.length + (counters?.size ?? 0));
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
  const history = historyArguments(group);
  const name = history === null ? "actors_write" : "actors_write_history";
  const written = await sql.write<Answer>(name, [kind, ...rows.toArguments(), ...(history ?? [])]);
  if (written.status === "written") return group.map(({ claim }) => outcomeOf(claim.shard, written.row));
  if (group.length === 1 || !isCausedByData(written)) return group.map(() => written);
  return (await Promise.all(group.map((commit) => writeGroup(sql, kind, [commit])))).flat();
}

function outcomeOf(shard: number, { held, repeated }: Answer): CommitOutcome {
  if (!held.includes(shard)) return FENCED;
  if (repeated === null) return COMMITTED;
  const keys: ActorKey[] = [];
  for (const [of, id, key] of repeated) if (of === shard) keys.push({ id: fromText(id), key: fromText(key) });
  return keys.length === 0 ? COMMITTED : { status: "duplicate", keys };
}
