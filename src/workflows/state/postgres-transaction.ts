/** Reads and creates runs in a transaction that the application has begun. */
import type { RunSummary } from "../../../machines/workflows/records.js";
import { InvalidOptionError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import type { JoinedTransaction, TransactionNeeds } from "../../base/postgres/joined-transaction.js";
import { queryJson, type SqlSession } from "../../base/postgres/session.js";
import { PostgresDefinitions } from "./postgres-definitions.js";
import { WORKFLOW_LEDGER } from "./postgres-schema.js";
import { type CommitRow, commitStatement, listStatement, makeWrites, outcomeOf } from "./postgres-statements.js";
import type { TransactionState, UserWrite } from "./state-manager.js";

export const CREATION_NEEDS: TransactionNeeds = { tables: { workflow_states: "insert" }, ledger: WORKFLOW_LEDGER };

/** `s` is the schema, quoted. The user's own writes go to `session`, which `joined` wraps. */
export function transactionState(s: string, joined: JoinedTransaction, session: SqlSession): TransactionState {
  const catalog = new PostgresDefinitions(s, (statement, values) => queryJson(joined, statement, values));
  return {
    definitions: (name, which) => catalog.definitions(name, which),
    deployed: (name) => catalog.deployed(name),
    list: (query) => queryJson<RunSummary>(joined, ...listStatement(s, query)),
    commit: async (commit) => {
      const [statement, values] = commitStatement(s, [commit], commit.cursor);
      const [row] = await joined.write<CommitRow>((isOpen) => `${statement} where ${isOpen}`, values);
      const outcome = outcomeOf(row as CommitRow, 0);
      if (outcome.type === "committed") await makeWrites(session, commit.writes);
      return outcome;
    },
  };
}

export function checkWrite(write: UserWrite): void {
  if (typeof write === "function" || typeof propertyOf(write, "text") === "string") return;
  throw new InvalidOptionError("write", write, "{ text, values } or a function: the state is in PostgreSQL");
}
