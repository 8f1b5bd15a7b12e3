/**
 * Writes the commits of several shards of one kind with one call of `actors_commit`. Each shard gets its own outcome.
 *
 * Rows travel as JSON with one-letter names, where `s` is the shard. All bytes travel in one binary argument, and a row
 * has the offset `o` (from 1) and the length `l` of its part.
 */
import type { ActorKey, Commit, CommitOutcome, StoredActor } from "../state.js";
import { fromText, toJson, toJsonList, toTime } from "./encoding.js";
import { isCausedByData, type Statements } from "./statements.js";

export interface ShardCommit {
  readonly shard: number;
  readonly token: number;
  readonly changes: Commit;
}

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
  return Math.max(bytes / GROUP_BYTES, actors.length / GROUP_ACTORS);
}

/** Each shard may appear once. If the server rejects one shard's data, the others are written without it. */
export async function writeGroup(
  sql: Statements,
  kind: string,
  group: readonly ShardCommit[],
): Promise<CommitOutcome[]> {
  const rows = new GroupRows();
  for (const commit of group) rows.add(commit);
  const written = await sql.write<Answer>("actors_commit", [kind, ...rows.toArguments()]);
  if (written.status === "written") return group.map(({ shard }) => outcomeOf(shard, written.row));
  if (group.length === 1 || !isCausedByData(written)) return group.map(() => written);
  return (await Promise.all(group.map((commit) => writeGroup(sql, kind, [commit])))).flat();
}

function outcomeOf(shard: number, { held, repeated }: Answer): CommitOutcome {
  if (!held.includes(shard)) return FENCED;
  const keys: ActorKey[] = [];
  for (const [of, id, key] of repeated ?? []) if (of === shard) keys.push({ id: fromText(id), key: fromText(key) });
  return keys.length === 0 ? COMMITTED : { status: "duplicate", keys };
}

class GroupRows {
  readonly #claims: object[] = [];
  readonly #actors: object[] = [];
  readonly #keys: object[] = [];
  readonly #rest: { [Part in Exclude<keyof Commit, "actors" | "keys">]?: object[] } = {};
  readonly #bytes: Uint8Array[] = [];
  #offset = 1;

  add({ shard: s, token, changes }: ShardCommit): void {
    const {
      actors = [],
      deletions = [],
      keys = [],
      messages = [],
      trims = [],
      counters = [],
      deadLetters = [],
    } = changes;
    const rest = this.#rest;
    this.#claims.push({ s, t: token });
    for (const actor of actors) this.#actors.push(this.#actorRow(s, actor));
    for (const { id, key, expiresAtMs } of keys) this.#keys.push({ s, i: id, k: key, e: toTime(expiresAtMs) });
    for (const id of deletions) (rest.deletions ??= []).push({ s, i: id });
    for (const { box, queue, through } of trims) (rest.trims ??= []).push({ s, b: box, q: queue, n: through });
    for (const [name, value] of counters) (rest.counters ??= []).push({ s, k: name, n: value });
    for (const { box, queue, sequence, data } of messages)
      (rest.messages ??= []).push({ s, b: box, q: queue, n: sequence, o: this.#place(data), l: data.length });
    for (const { key, id, reason, atMs, expiresAtMs, data } of deadLetters) {
      const times = { a: toTime(atMs), e: toTime(expiresAtMs) };
      (rest.deadLetters ??= []).push({ s, k: key, i: id, r: reason, ...times, o: this.#place(data), l: data.length });
    }
  }

  toArguments(): unknown[] {
    const rest = Object.keys(this.#rest).length === 0 ? null : toJson(this.#rest);
    return [toJson(this.#claims), toJsonList(this.#actors), toJsonList(this.#keys), rest, Buffer.concat(this.#bytes)];
  }

  /** What is null or empty is left out: the server's time goes into parsing. */
  #actorRow(s: number, actor: StoredActor): object {
    return {
      s,
      i: actor.id,
      t: actor.status,
      v: actor.version,
      r: actor.revision,
      p: actor.states,
      g: actor.tags.length === 0 ? undefined : actor.tags,
      x: Object.keys(actor.index).length === 0 ? undefined : actor.index,
      n: actor.note ?? undefined,
      w: actor.wakeAtMs === null ? undefined : toTime(actor.wakeAtMs),
      e: actor.expiresAtMs === null ? undefined : toTime(actor.expiresAtMs),
      c: toTime(actor.createdAtMs),
      u: toTime(actor.updatedAtMs),
      f: actor.format,
      o: this.#place(actor.snapshot),
      l: actor.snapshot.length,
    };
  }

  #place(bytes: Uint8Array): number {
    this.#bytes.push(bytes);
    this.#offset += bytes.length;
    return this.#offset - bytes.length;
  }
}
