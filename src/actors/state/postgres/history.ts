/** Writes, reads and expires the entries in the table `actor_history`. */
import { StateManagerError } from "../../../base/errors.js";
import { BinaryArray } from "../../../base/postgres/binary-array.js";
import type { Database } from "../../../base/postgres/database.js";
import type { EntryQuery, StoredEntry } from "../history.js";
import type { ExpireOutcome, ShardHistory } from "../state.js";
import { fromBase64, fromJsonText, fromText, toJsonList, toJsonText, toText, toTime } from "./encoding.js";
import type { ShardCommit } from "./group-rows.js";
import { HISTORY_LEDGER } from "./history-schema.js";
import type { Statements } from "./statements.js";

/** More than one commit adds, so that expiry keeps up. */
const EXPIRY_BATCH = 5_000;
/** What the texts of an entry take besides its `bytes`, roughly, and what its numbers take. */
const TEXT_BYTES = 128;
const NUMBER_BYTES = 60;

const PRIVILEGES = `select to_json(bool_and(is_granted is true))::text as json from (
  select has_table_privilege(to_regclass($1::text || '.actor_history'), privilege) as is_granted
    from unnest('{select,insert,update,delete}'::text[]) privilege
  union all
  select has_function_privilege(oid, 'execute') from pg_proc
    where to_regclass($1::text || '.actor_history') is not null
      and pronamespace = $1::text::regnamespace and proname in ('actors_write_history', 'actors_expire_history')) needed`;

/** Creates the table if that is allowed. A host that could not write it would take shards and commit nothing. */
export async function prepareHistory(database: Database): Promise<void> {
  await database.include(HISTORY_LEDGER);
  const [isGranted] = await database.rows<boolean>(PRIVILEGES, [database.schema]);
  if (isGranted === true) return;
  throw new StateManagerError(
    `this role lacks privileges on the table actor_history in the schema ${database.schema}, or on its functions`,
    "grant it select, insert, update and delete on all tables in the schema, and execute on all functions",
  );
}

const withHistoryTable = new WeakSet<Statements>();

/** Whether the group only deletes histories, as a kind without `history` does, and the table has not been seen yet. */
export function mayLackHistoryTable(sql: Statements, group: readonly ShardCommit[]): boolean {
  return !withHistoryTable.has(sql) && group.every(({ changes }) => (changes.history?.entries.length ?? 0) === 0);
}

/** Another replica may create the table at any time, so only its presence is remembered. */
export async function canWriteHistory(sql: Statements): Promise<boolean> {
  const [isGranted = false] = await sql.rows<boolean>(PRIVILEGES, [sql.schema]);
  if (isGranted) withHistoryTable.add(sql);
  return isGranted;
}

/** Returns the arguments that `actors_write_history` takes after those of `actors_write`; null if there is no change. */
export function historyArguments(group: readonly ShardCommit[]): unknown[] | null {
  if (group.every(({ changes }) => changes.history === undefined)) return null;
  let [count, size] = [0, 0];
  for (const { changes } of group) {
    for (const { bytes } of changes.history?.entries ?? []) [count, size] = [count + 1, size + bytes];
  }
  const texts = new BinaryArray("text", 7, size + TEXT_BYTES * count);
  const numbers = new BinaryArray("bigint", 5, NUMBER_BYTES * count);
  const exactEvents = new BinaryArray("bytea");
  const deletions: object[] = [];
  for (const { claim, changes } of group) {
    for (const id of changes.history?.deletions ?? []) deletions.push({ s: claim.shard, i: id });
    for (const entry of changes.history?.entries ?? []) {
      texts.text(toText(entry.id)).text(toText(entry.incarnation)).text(entry.source).text(toText(entry.version));
      texts.text(toJsonText(entry.value)).text(toJsonText(entry.event)).text(entry.omitted);
      numbers.bigint(claim.shard).bigint(entry.revision).bigint(toTime(entry.atMs)).bigint(entry.bytes);
      numbers.bigint(entry.isHandled === undefined ? null : Number(entry.isHandled));
      exactEvents.bytea(entry.exactEvent);
    }
  }
  return [texts.take(), numbers.take(), exactEvents.take(), toJsonList(deletions)];
}

type EntryRow = readonly [
  revision: number,
  atMs: number,
  source: string,
  version: string,
  value: string,
  event: string,
  exactEvent: string | null,
  omitted: string | null,
  bytes: number,
  isHandled: boolean | null,
];

export interface HistoryClaim {
  readonly sql: Statements;
  readonly kind: string;
  readonly shard: number;
  readonly token: number;
  /** Runs a fenced write, unless the claim has ended, and ends the claim if the outcome demands it. */
  write(work: () => Promise<ExpireOutcome>): Promise<ExpireOutcome>;
}

export class PostgresHistory implements ShardHistory {
  readonly #claim: HistoryClaim;

  constructor(claim: HistoryClaim) {
    this.#claim = claim;
  }

  /** Looks up one entry of each incarnation, however many it has. */
  async incarnations(id: string, limit: number): Promise<readonly string[]> {
    const { sql, kind } = this.#claim;
    const first = (condition: string): string =>
      `select incarnation, ordinal from ${sql.schema}.actor_history where id = $2 and kind = $1 and ${condition}
       order by incarnation, revision limit 1`;
    const rows = await sql.rows<string>(
      `with recursive found as (
         (${first("true")}) union all
         select later.* from found, lateral (${first("incarnation > found.incarnation")}) later)
       select to_json(incarnation)::text as json from found order by ordinal desc limit $3`,
      [kind, toText(id), limit],
    );
    return rows.map(fromText);
  }

  async entries({ id, incarnation, after, limit, bytesMax }: EntryQuery): Promise<readonly StoredEntry[]> {
    const { sql, kind } = this.#claim;
    const rows = await sql.rows<EntryRow>(
      `select json_build_array(revision, at_ms, source, version, value::text, event::text,
           encode(exact_event, 'base64'), omitted, bytes, is_handled)::text as json
       from (
         select *, sum(bytes) over (order by revision) - bytes as earlier_bytes from (
           select * from ${sql.schema}.actor_history
           where id = $2 and kind = $1 and incarnation = $3 and revision > $4 order by revision limit $5) page) sized
       where earlier_bytes < $6 order by revision`,
      [kind, toText(id), toText(incarnation), after, limit, bytesMax],
    );
    return rows.map(([revision, atMs, source, version, value, event, exactEvent, omitted, bytes, isHandled]) => ({
      id,
      incarnation,
      revision,
      atMs,
      source,
      version: fromText(version),
      value: fromJsonText(value),
      event: fromJsonText(event),
      exactEvent: exactEvent === null ? null : fromBase64(exactEvent),
      omitted,
      bytes,
      ...(isHandled !== null && { isHandled }),
    }));
  }

  expire(untilMs: number): Promise<ExpireOutcome> {
    const { sql, kind, shard, token } = this.#claim;
    return this.#claim.write(async () => {
      const values = [kind, shard, token, toTime(Math.floor(untilMs)), EXPIRY_BATCH];
      const written = await sql.write<number | null>("actors_expire_history", values);
      if (written.status !== "written") return written;
      if (written.row === null) return { status: "fenced" };
      return { status: "committed", ids: [], hasMore: written.row >= EXPIRY_BATCH };
    });
  }
}
