/**
 * Claims the shards of one kind. Claims that arrive together share a statement, which skips every shard whose row is
 * locked or missing. Such a shard gets a statement of its own, so its wait holds up no other shard and cannot deadlock.
 */
import { GENERATION } from "../../../base/postgres/generation.js";
import { GroupCommit } from "../../../base/async/group-commit.js";
import type { ClaimRow } from "./postgres-shard.js";
import { LEDGER } from "./schema.js";
import type { Statements } from "./statements.js";

/** The row is null if the schema has a newer format. */
export type ClaimResult = readonly [generation: string, row: ClaimRow | null];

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
    const [alone] = await this.#sql.rows<ClaimResult>(
      `select json_build_array(${GENERATION}, ${this.#sql.schema}.actors_claim($1, $2, $3)::json)::text as json`,
      [this.#kind, shard, LEDGER.migrations.length],
      onSend,
    );
    return alone as ClaimResult;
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
      const rows = await this.#sql.rows<[number, ClaimResult]>(
        `select json_build_array(shard, json_build_array(${GENERATION}, ${s}.actors_claim($1, shard, $3)::json))::text as json
         from (select shard from ${s}.actor_shards where kind = $1 and shard = any ($2::integer[])
               for update skip locked) unlocked`,
        [this.#kind, `{${group.map(({ shard }) => shard).join()}}`, LEDGER.migrations.length],
        onSend,
      );
      return new Map(rows);
    } catch (error) {
      if (isWithdrawn) return null;
      throw error;
    }
  }
}
