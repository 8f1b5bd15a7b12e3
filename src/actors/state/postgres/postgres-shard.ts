/** One claim of a shard in PostgreSQL. It keeps nothing of the shard's actors in memory. */
import type { GroupCommit } from "../../../base/async/group-commit.js";
import type { ShardPosts } from "../posts.js";
import type {
  ActorKey,
  Commit,
  CommitOutcome,
  ExpireOutcome,
  Loaded,
  MessageQuery,
  ShardHistory,
  ShardStore,
  StoredMessage,
  WakeQuery,
  WakeTime,
} from "../state.js";
import { shareOf } from "./commit-group.js";
import type { ShardCommit } from "./group-rows.js";
import { fromBase64, fromText, toLimit, toText, toTime } from "./encoding.js";
import { PostgresHistory } from "./history.js";
import type { ShardRead, ShardReading } from "./read-group.js";
import type { ShardChecks } from "./shard-checks.js";
import { LOCKED_ANSWER_BYTES, type Statements } from "./statements.js";

/** What `actors_claim` returns. */
export interface ClaimRow {
  readonly token: number;
  readonly counters: readonly (readonly [string, number])[];
  readonly outboxQueues: readonly string[];
}

/** A class for the same reason as the entries of `GroupCommit`. */
export class QueuedCommit implements ShardCommit {
  readonly claim: PostgresShard;
  readonly changes: Commit;
  readonly share: number;

  constructor(claim: PostgresShard, changes: Commit) {
    this.claim = claim;
    this.changes = changes;
    this.share = shareOf(changes);
  }
}

/** What the claims of one kind share within one generation of the server. */
export interface KindConnection {
  readonly kind: string;
  readonly generation: string;
  readonly sql: Statements;
  readonly checks: ShardChecks;
  readonly commits: GroupCommit<QueuedCommit, CommitOutcome>;
  readonly reads: GroupCommit<ShardRead, ShardReading>;
}

const FENCED = { status: "fenced" } as const;
const NOTHING_EXPIRED: ExpireOutcome = { status: "committed", ids: [], hasMore: false };

/** The rows of each table that one call of `expire` deletes. */
const EXPIRY_BATCH = 2_000;

export class PostgresShard implements ShardStore {
  readonly shard: number;
  readonly token: number;
  readonly counters: ReadonlyMap<string, number>;
  readonly outboxQueues: readonly string[];
  readonly ended: Promise<void>;
  readonly history: ShardHistory;
  readonly posts: ShardPosts;
  readonly #connection: KindConnection;
  #end: (() => void) | null = null;

  constructor(connection: KindConnection, shard: number, { token, counters, outboxQueues }: ClaimRow) {
    this.#connection = connection;
    this.shard = shard;
    this.token = token;
    this.counters = new Map(counters.map(([name, value]) => [fromText(name), value]));
    this.outboxQueues = outboxQueues.map(fromText);
    this.ended = new Promise((resolve) => (this.#end = resolve));
    this.posts = connection.checks.posts.of({ kind: connection.kind, shard, token, ended: this.ended });
    this.history = new PostgresHistory({
      sql: connection.sql,
      kind: connection.kind,
      shard,
      token,
      write: async (work) => (this.hasEnded ? FENCED : this.#noted(await work())),
    });
  }

  get generation(): string {
    return this.#connection.generation;
  }

  get hasEnded(): boolean {
    return this.#end === null;
  }

  async load(ids: readonly string[], keys: readonly ActorKey[] = []): Promise<Loaded> {
    const reading = await this.#connection.reads.add({ ids, keys, tokenOf: null });
    const { actors, unread } = reading;
    return unread === undefined ? { actors, keys: reading.keys } : { actors, keys: reading.keys, unread };
  }

  async commit(changes: Commit): Promise<CommitOutcome> {
    if (this.hasEnded) return FENCED;
    const queued = new QueuedCommit(this, changes);
    try {
      return this.#noted(await (queued.share === 0 ? this.#confirm() : this.#connection.commits.add(queued)));
    } catch (error) {
      // Only a read or the encoding rejects, so nothing was written.
      return { status: "failed", error: error as Error };
    }
  }

  async expire(nowMs: number): Promise<ExpireOutcome> {
    if (this.hasEnded) return FENCED;
    const { sql, checks, kind } = this.#connection;
    const [shard, token, now] = [this.shard, this.token, toTime(Math.floor(nowMs))];
    try {
      if (await checks.nothingExpired.add({ kind, shard, token, now })) return NOTHING_EXPIRED;
    } catch (error) {
      return { status: "failed", error: error as Error };
    }
    const values = [kind, shard, token, now, EXPIRY_BATCH];
    const written = await sql.writeStatement<{ ids: readonly string[]; hasMore: boolean } | null>(
      expireSql(sql.schema),
      values,
    );
    if (written.status !== "written") return this.#noted(written);
    if (written.row === null) return this.#noted(FENCED);
    return { status: "committed", ids: written.row.ids.map(fromText), hasMore: written.row.hasMore };
  }

  async wakeTimes({
    untilMs,
    after = { wakeAtMs: -Infinity, id: "" },
    limit,
  }: WakeQuery): Promise<readonly WakeTime[]> {
    const { checks, kind } = this.#connection;
    const range = { untilMs: toTime(Math.floor(untilMs)), afterMs: toTime(after.wakeAtMs), afterId: after.id };
    const rows = await checks.wakePages.add({ kind, shard: this.shard, ...range, limit });
    return rows.map(([id, wakeAtMs]) => ({ id: fromText(id), wakeAtMs }));
  }

  async messages({
    box,
    queue,
    after = 0,
    limit,
    bytesMax = Infinity,
  }: MessageQuery): Promise<readonly StoredMessage[]> {
    const { sql, kind } = this.#connection;
    const rows = await sql.rows<readonly [number, string]>(
      `select json_build_array(sequence, encode(data, 'base64'))::text as json from (
         select sequence, data, sum(octet_length(data)) over earlier as bytes, row_number() over earlier as place from (
           select sequence, data from ${sql.schema}.actor_messages
           where kind = $1 and shard = $2 and box = $3 and queue = $4 and sequence > $5 order by sequence limit $6) page
         window earlier as (order by sequence)) sized
       where place = 1 or $7::bigint is null or bytes <= $7 order by sequence`,
      [kind, this.shard, box, toText(queue), after, toLimit(limit), toLimit(bytesMax)],
    );
    return rows.map(([sequence, data]) => ({ box, queue, sequence, data: fromBase64(data) }));
  }

  /** The next claim raises the token, so a release needs no statement. */
  async release(): Promise<void> {
    this.#end?.();
    this.#end = null;
  }

  async #confirm(): Promise<CommitOutcome> {
    const { token } = await this.#connection.reads.add({ ids: [], keys: [], tokenOf: this.shard });
    return token === this.token ? { status: "committed" } : FENCED;
  }

  /** A write with an unknown outcome may still be running. Only a new claim waits for it, so this claim ends. */
  #noted<Outcome extends { readonly status: string }>(outcome: Outcome): Outcome {
    if (outcome.status === "fenced" || outcome.status === "unknown") void this.release();
    return outcome;
  }
}

/** The answer lists the deleted actors, so the batch ends with the id that fills it. */
function expireSql(s: string): string {
  return `select ${s}.actors_expire($1::text, $2::integer, $3::bigint, $4::bigint, (
    select coalesce(min(place), $5::integer)::integer from (
      select row_number() over due as place, sum(octet_length(id)) over due as bytes
      from (select id, expires_at_ms from ${s}.actors where kind = $1 and shard = $2 and expires_at_ms <= $4
        order by expires_at_ms limit $5::integer) batch
      window due as (order by expires_at_ms rows unbounded preceding)) sized
    where bytes >= ${LOCKED_ANSWER_BYTES})) as json`;
}
