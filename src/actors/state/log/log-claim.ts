/** The claim of a shard on a log: one term of the shard's election. The term is the fence (AST2). */
import type { Tables } from "../../../../machines/state/log-machine.js";
import { TermOverError } from "../../../base/errors.js";
import type { Decided } from "../../../log/decisions.js";
import type { Election } from "../../../log/elect.js";
import type { Term } from "../../../log/term.js";
import type { TableClaim } from "../tables/table-shard.js";
import { assertUsable, headerChanges } from "./format.js";

/** Waits for the election's next term. The caller closes the election if this rejects. */
export async function claimLog(name: string, election: Election, shards: number): Promise<TableClaim> {
  const next = await election.next();
  if (next.done === true) throw new TermOverError(name, "notStarted");
  const tables = await next.value.decide((current) => {
    assertUsable(name, current, shards);
    return { changes: headerChanges(current, shards), result: current };
  });
  return new LogClaim(election, next.value, tables);
}

class LogClaim implements TableClaim {
  readonly token: number;
  readonly ended: Promise<void>;
  readonly #election: Election;
  readonly #term: Term;
  /** The log's own tables, which each decision changes in place. Null once the term has ended. */
  #tables: Tables | null;

  constructor(election: Election, term: Term, tables: Tables) {
    this.token = term.token;
    this.ended = term.ended;
    this.#election = election;
    this.#term = term;
    this.#tables = tables;
    void term.ended.then(() => this.release());
  }

  tables(): Tables {
    if (this.#tables === null) throw new TermOverError(this.#term.log, "notStarted");
    return this.#tables;
  }

  decide<Result>(decide: (tables: Tables) => Decided<Result>): Promise<Result> {
    return this.#term.decide(decide);
  }

  async release(): Promise<void> {
    this.#tables = null;
    await this.#election.close().catch(() => {});
  }
}
