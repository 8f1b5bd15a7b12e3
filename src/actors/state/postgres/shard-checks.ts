/**
 * The questions that idle shards ask, within one generation of the server. Their timers fire together, so those of all
 * kinds share a statement, and an idle host needs no more connections for more kinds or shards.
 */
import { GroupCommit } from "../../../postgres/group-commit.js";
import { toJsonList } from "./encoding.js";
import { PostReader } from "./post-reader.js";
import type { Statements } from "./statements.js";

export interface TokenQuery {
  readonly kind: string;
  readonly shards: readonly number[];
}

export type Tokens = readonly (readonly [shard: number, token: number])[] | null;

export interface ExpiryQuery {
  readonly kind: string;
  readonly shard: number;
  readonly token: number;
  readonly now: number;
}

/** Of one statement. */
const SHARDS_MAX = 1_000;

export class ShardChecks {
  /** The statements of this generation. */
  readonly sql: Statements;
  readonly posts: PostReader;
  readonly #tokens: GroupCommit<TokenQuery, Tokens>;
  readonly #expiries: GroupCommit<ExpiryQuery, boolean>;

  constructor(sql: Statements, lanes: number) {
    this.sql = sql;
    this.posts = new PostReader(sql);
    this.#tokens = new GroupCommit({
      lanes,
      shareOf: ({ shards }) => shards.length / SHARDS_MAX,
      write: (group) => this.#readTokens(group),
    });
    this.#expiries = new GroupCommit({
      lanes: 1,
      shareOf: () => 1 / SHARDS_MAX,
      write: (group) => this.#readExpiries(group),
    });
  }

  /** Reads the current tokens of these shards. */
  tokens(query: TokenQuery): Promise<Tokens> {
    return this.#tokens.add(query);
  }

  /** Whether the claim holds and nothing in its shard has expired, so that `actors_expire` would do nothing. */
  hasNothingToExpire(query: ExpiryQuery): Promise<boolean> {
    return this.#expiries.add(query);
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
