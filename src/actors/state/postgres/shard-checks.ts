/**
 * The questions that idle and newly claimed shards ask, within one generation of the server. They ask at the same time,
 * so those of all kinds share a statement, and a host needs no more connections for more kinds or shards.
 */
import { GroupCommit } from "../../../base/async/group-commit.js";
import type { ClaimStatements } from "./claim-statements.js";
import { toJsonList, toLimit } from "./encoding.js";
import { type PostClaim, PostReader } from "./post-reader.js";
import type { Statements } from "./statements.js";

export interface TokenQuery {
  readonly kind: string;
  readonly shards: readonly number[];
}

export type Tokens = readonly (readonly [shard: number, token: number])[] | null;

export interface ExpiryQuery extends Omit<PostClaim, "ended"> {
  readonly now: number;
}

export interface WakePageQuery {
  readonly kind: string;
  readonly shard: number;
  readonly untilMs: number;
  readonly afterMs: number;
  readonly afterId: string;
  readonly limit: number;
}

export type WakePage = readonly (readonly [id: string, wakeAtMs: number])[];

/** Of one statement. */
const SHARDS_MAX = 1_000;
const WAKE_TIMES_MAX = 16_384;

export class ShardChecks {
  /** The statements of this generation. */
  readonly sql: Statements;
  readonly posts: PostReader;
  /** Reads the current tokens of shards. */
  readonly tokens: GroupCommit<TokenQuery, Tokens>;
  /** Whether a claim holds and nothing in its shard has expired, so that `actors_expire` would do nothing. */
  readonly nothingExpired: GroupCommit<ExpiryQuery, boolean>;
  /** Reads the next wake times of a shard, in their order. */
  readonly wakePages: GroupCommit<WakePageQuery, WakePage>;

  constructor(sql: ClaimStatements, lanes: number) {
    this.sql = sql;
    this.posts = new PostReader(sql);
    this.tokens = new GroupCommit({
      lanes,
      shareOf: ({ shards }) => shards.length / SHARDS_MAX,
      write: (group) => this.#readTokens(group),
    });
    this.nothingExpired = new GroupCommit({
      lanes: 1,
      shareOf: () => 1 / SHARDS_MAX,
      write: (group) => this.#readExpiries(group),
    });
    this.wakePages = new GroupCommit({
      lanes,
      shareOf: ({ limit }) => limit / WAKE_TIMES_MAX,
      write: (group) => this.#readWakePages(group),
    });
  }

  #readTokens(group: readonly TokenQuery[]): Promise<readonly Tokens[]> {
    const tokens = `${this.sql.schema}.actors_load(kind, null, null, shards)::json -> 'tokens'`;
    return this.#answerEach(group, "kind text, shards json", tokens);
  }

  /** With `min`, the planner reads one index entry. With `exists`, it may scan a table in the hope of an early match. */
  #readExpiries(group: readonly ExpiryQuery[]): Promise<readonly boolean[]> {
    const of = (table: string): string => `from ${this.sql.schema}.${table} where kind = q.kind and shard = q.shard`;
    const earliest = ["actor_keys", "actor_dead_letters", "actors"].map(
      (table) => `(select min(expires_at_ms) ${of(table)} and expires_at_ms is not null)`,
    );
    return this.#answerEach(
      group,
      "kind text, shard integer, token bigint, now bigint",
      `(select token ${of("actor_shards")}) is not distinct from q.token
       and (least(${earliest.join(", ")}) <= q.now) is not true`,
    );
  }

  /** The limit is one constant for all, so that the planner knows how few rows it needs from the index. */
  async #readWakePages(group: readonly WakePageQuery[]): Promise<readonly WakePage[]> {
    const limit = toLimit(Math.max(...group.map((query) => query.limit)));
    const pages = await this.#answerEach<WakePage>(
      group,
      'kind text, shard integer, "untilMs" bigint, "afterMs" bigint, "afterId" text',
      `array_to_json(array(select json_build_array(id, wake_at_ms) from ${this.sql.schema}.actors
         where kind = q.kind and shard = q.shard and wake_at_ms <= q."untilMs"
           and (wake_at_ms, id) > (q."afterMs", q."afterId")
         order by wake_at_ms, id limit ${limit ?? "all"}))`,
    );
    return pages.map((page, place) => page.slice(0, group[place]?.limit));
  }

  /** Evaluates `answer` for each query, whose fields are the `columns` of the row `q`. */
  async #answerEach<Answer>(group: readonly object[], columns: string, answer: string): Promise<readonly Answer[]> {
    const [answers] = await this.sql.rows<readonly Answer[]>(
      `select json_agg(${answer} order by ordinality)::text as json
       from rows from (json_to_recordset($1) as (${columns})) with ordinality q`,
      [toJsonList(group)],
    );
    return answers as readonly Answer[];
  }
}
