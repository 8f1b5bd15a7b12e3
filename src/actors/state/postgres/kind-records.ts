/** The table `actor_kinds`. Kinds that are opened together share its statements. */
import { batched, givenRows } from "../../../base/postgres/batched-rows.js";
import type { Statements } from "./statements.js";

interface KindRow {
  readonly kind: string;
  readonly shards: number;
  readonly identity: string;
}

const KIND_JSON = "json_build_object('kind', kind, 'shards', shards, 'identity', identity)::text as json";

export class KindRecords {
  readonly read = batched((kinds: readonly string[]) => this.#readAll(kinds));
  readonly #insert = batched((rows: readonly KindRow[]) => this.#insertAll(rows));
  readonly #sql: Statements;

  constructor(sql: Statements) {
    this.#sql = sql;
  }

  /** Reads first, so that a user who may only read can open a kind that exists (AST4). */
  async record(proposed: KindRow): Promise<KindRow> {
    return (await this.read(proposed.kind)) ?? (await this.#insert(proposed));
  }

  async #readAll(kinds: readonly string[]): Promise<readonly (KindRow | undefined)[]> {
    const rows = await this.#sql.rows<KindRow>(
      `select ${KIND_JSON} from ${this.#sql.schema}.actor_kinds where kind = any($1::text[])`,
      [kinds],
    );
    return kinds.map((kind) => rows.find((row) => row.kind === kind));
  }

  /** The order keeps processes that start together from deadlocking. */
  async #insertAll(proposed: readonly KindRow[]): Promise<readonly KindRow[]> {
    const given = givenRows(proposed.length, { kind: "text", shards: "integer", identity: "text" });
    const rows = await this.#sql.rows<KindRow>(
      `insert into ${this.#sql.schema}.actor_kinds (kind, shards, identity)
       select distinct on (kind) kind, shards, identity from ${given} order by kind, place
       on conflict (kind) do update set kind = excluded.kind returning ${KIND_JSON}`,
      proposed.flatMap(({ kind, shards, identity }) => [kind, shards, identity]),
    );
    return proposed.map(({ kind }) => rows.find((row) => row.kind === kind) as KindRow);
  }
}
