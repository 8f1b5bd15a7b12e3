/** The statements of the claims that one generation of the server has granted. No other generation runs them (AST5). */
import { StateManagerError } from "../../../base/errors.js";
import type { Database } from "../../../base/postgres/database.js";
import { isOtherGeneration, requireGeneration } from "../../../base/postgres/generation.js";
import type { Ledger } from "../../../base/postgres/migrations.js";
import { shutOutOlder } from "../../../base/postgres/wire-upgrade.js";
import type { WorkPoll } from "../../../base/postgres/work-poll.js";
import { Statements } from "./statements.js";

export class ClaimStatements extends Statements {
  readonly poll: WorkPoll;
  readonly #database: Database;
  readonly #generation: string;
  readonly #onOver: () => void;

  /** `onOver` is called whenever a statement meets another generation. */
  constructor(database: Database, timeoutMs: number, generation: string, onOver: () => void) {
    super(database, timeoutMs);
    this.poll = database.poll;
    this.#database = database;
    this.#generation = generation;
    this.#onOver = onOver;
  }

  /** As a subquery, the condition is checked once, even if the statement finds no row. */
  override rows<Row>(statement: string, values: unknown[], onSend?: () => void, withClause = ""): Promise<Row[]> {
    const guarded = `${withClause}select json from (${statement}) guarded where (select ${requireGeneration(values.length + 1)})`;
    return this.#run<Row>(guarded, values, onSend);
  }

  override async call<Row>(name: string, values: unknown[], onSend?: () => void): Promise<Row> {
    const parameters = values.map((_, place) => `$${place + 1}`).join(", ");
    const guarded = `select ${this.schema}.${name}(${parameters}) as json where ${requireGeneration(values.length + 1)}`;
    const [row] = await this.#run<Row>(guarded, values, onSend);
    return row as Row;
  }

  /** Evaluates an expression of the type `json` as a question of the pool's poll. */
  ask<Answer>(expression: string): Promise<Answer> {
    return this.poll.ask({
      database: this.#database,
      expression: `case when ${requireGeneration(1)} then ${expression} end`,
      values: [this.#generation],
      alone: (statement) => this.#run(statement, [], undefined),
    });
  }

  /** Applies the ledger's migrations. The claim shows that no host of an older wire version still needs it. */
  async upgrade(ledger: Ledger): Promise<void> {
    await this.#database.include(ledger);
    shutOutOlder(this.#database, ledger);
  }

  async #run<Row>(statement: string, values: unknown[], onSend: (() => void) | undefined): Promise<Row[]> {
    try {
      return await super.rows<Row>(statement, [...values, this.#generation], onSend);
    } catch (error) {
      if (!isOtherGeneration(error)) throw error;
      this.#onOver();
      throw new StateManagerError("PostgreSQL has restarted or failed over", "the host claims its shards again");
    }
  }
}
