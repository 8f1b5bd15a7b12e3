/**
 * Claims the shards of one kind. Claims that arrive together share a statement, which skips every shard whose row is
 * locked or missing. Such a shard gets a statement of its own, so its wait holds up no other shard and cannot deadlock.
 */
import { GENERATION } from "../../../base/postgres/generation.js";
import { GroupCommit } from "../../../base/async/group-commit.js";
import type { ClaimRow } from "./postgres-shard.js";
import { LEDGER } from "./schema.js";
import { LOCKED_ANSWER_BYTES, type Statements } from "./statements.js";

/** The row is null if the schema has a newer format. */
export type ClaimResult = readonly [generation: string, row: ClaimRow | null];

/** In place of a row that is too large to be sent while its shard is locked, the answer has only the token. */
type Answer = readonly [shard: number, generation: string, rowOrToken: ClaimRow | number | null];
type Contents = readonly [shard: number, counters: ClaimRow["counters"], outboxQueues: ClaimRow["outboxQueues"]];

interface Request {
  readonly shard: number;
  readonly onSend: () => void;
}

/** Of one statement. */
const SHARDS_MAX = 64;

export class ShardClaims {
  readonly #sql: Statements;
  readonly #kind: string;
  /** Null for a shard that the shared statement has not claimed. */
  readonly #groups: GroupCommit<Request, ClaimResult | null>;

  constructor(sql: Statements, kind: string, lanes: number) {
    this.#sql = sql;
    this.#kind = kind;
    this.#groups = new GroupCommit({ lanes, shareOf: () => 1 / SHARDS_MAX, write: (group) => this.#claimGroup(group) });
  }

  /** `onSend` is called before each statement for this shard, and withdraws the claim by throwing. @throws StateManagerError */
  async claim(shard: number, onSend: () => void): Promise<ClaimResult> {
    const shared = await this.#groups.add({ shard, onSend });
    if (shared !== null) return shared;
    const alone = await this.#claimFrom("select unnest($2::integer[]) as shard", [shard], onSend);
    return alone.get(shard) as ClaimResult;
  }

  async #claimGroup(group: readonly Request[]): Promise<readonly (ClaimResult | null)[]> {
    const results = group.length === 1 ? null : await this.#claimUnlocked(group);
    return group.map(({ shard }) => {
      const result = results?.get(shard) ?? null;
      // A second claim of the same shard needs a token of its own.
      results?.delete(shard);
      return result;
    });
  }

  /** Returns the results by shard, or null if one of the claims was withdrawn and nothing was sent. */
  async #claimUnlocked(group: readonly Request[]): Promise<Map<number, ClaimResult> | null> {
    const s = this.#sql.schema;
    let isWithdrawn = false;
    const onSend = (): void => {
      isWithdrawn = true;
      for (const request of group) request.onSend();
      isWithdrawn = false;
    };
    try {
      const unlocked = `select shard from ${s}.actor_shards where kind = $1 and shard = any ($2::integer[])
        for update skip locked`;
      const shards = group.map(({ shard }) => shard);
      return await this.#claimFrom(unlocked, shards, onSend);
    } catch (error) {
      if (isWithdrawn) return null;
      throw error;
    }
  }

  /** Claims those of `shards` that the query `source` returns. */
  async #claimFrom(source: string, shards: readonly number[], onSend: () => void): Promise<Map<number, ClaimResult>> {
    const answers = await this.#sql.rows<Answer>(
      `select json_build_array(shard, ${GENERATION},
         case when octet_length(claim) <= $4 then claim::json else claim::json -> 'token' end)::text as json
       from (select shard, ${this.#sql.schema}.actors_claim($1, shard, $3) as claim from (${source}) source) claimed`,
      [this.#kind, `{${shards.join()}}`, LEDGER.migrations.length, Math.floor(LOCKED_ANSWER_BYTES / shards.length)],
      onSend,
    );
    const large = answers.filter(([, , row]) => typeof row === "number").map(([shard]) => shard);
    const contents = large.length === 0 ? [] : await this.#readContents(large);
    const rowOf = (shard: number, token: number): ClaimRow => {
      const [, counters, outboxQueues] = contents.find(([read]) => read === shard) as Contents;
      return { token, counters, outboxQueues };
    };
    return new Map(
      answers.map(([shard, generation, row]) => [
        shard,
        [generation, typeof row === "number" ? rowOf(shard, row) : row],
      ]),
    );
  }

  /** Needs no lock: after a claim, only a later claim can change a shard, and that fences this one. */
  #readContents(shards: readonly number[]): Promise<Contents[]> {
    const s = this.#sql.schema;
    const ofShard = "kind = $1 and shard = claimed";
    return this.#sql.rows<Contents>(
      `select json_build_array(claimed,
         array(select json_build_array(name, value) from ${s}.actor_counters where ${ofShard}),
         array(select distinct queue from ${s}.actor_messages where ${ofShard} and box = 'outbox'))::text as json
       from unnest($2::integer[]) claimed`,
      [this.#kind, `{${shards.join()}}`],
    );
  }
}
