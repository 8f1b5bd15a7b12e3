/** Starts and signals runs for `connectApp`, as an orchestrator does in a transaction. */
import { randomUUID } from "node:crypto";
import { waitOptionsOf } from "../../base/async/deadline.js";
import { InvalidOptionError } from "../../base/errors.js";
import { joinTransaction } from "../../base/postgres/joined-transaction.js";
import type { SqlSession } from "../../base/postgres/session.js";
import { realClock } from "../../base/time/real-clock.js";
import type { Workflows } from "../../workflows/api.js";
import { CHECKS } from "../../workflows/argument-checks.js";
import { isDeclaredWorkflow } from "../../workflows/declarations/builder.js";
import { signalValueOf } from "../../workflows/definition/checked-signal.js";
import { checkWorkflow } from "../../workflows/definition/definition-checks.js";
import { checkName } from "../../workflows/definition/json.js";
import { createInTransaction } from "../../workflows/orchestration/creation.js";
import { RUN_DEFAULTS, type RunOptions } from "../../workflows/orchestration/options.js";
import { queueSignal } from "../../workflows/orchestration/queued-signals.js";
import { WORKFLOW_LEDGER } from "../../workflows/state/postgres-schema.js";
import { PostgresSignals, SIGNAL_LEDGER } from "../../workflows/state/postgres-signals.js";
import { checkWrite, CREATION_NEEDS, transactionState } from "../../workflows/state/postgres-transaction.js";
import type { TransactionState } from "../../workflows/state/state-manager.js";
import type { Writer } from "./writer.js";

export function runWrites(writer: Writer): Pick<Workflows, "start" | "signal"> {
  const { database, path } = writer;
  const node = { path, clock: realClock };
  const inTransaction = async (session: SqlSession): Promise<TransactionState> =>
    transactionState(database.schema, await joinTransaction(database, session, CREATION_NEEDS), session);
  const state = { checkWrite, inTransaction, signals: new PostgresSignals(database) };
  return {
    async start(workflow, options = {}) {
      CHECKS.create("options", options);
      checkWrites(options);
      if (isDeclaredWorkflow(workflow)) {
        const rule = "a definition or a name; start a declared workflow with of(workflow).start(input)";
        throw new InvalidOptionError("workflow", workflow, rule);
      }
      const { id = randomUUID(), transaction } = options;
      const wish = { ...options, id, workflow: checkWorkflow(workflow), parent: null, isStarted: true };
      const creator = { node, options: { ...RUN_DEFAULTS, state } };
      const run = (session: SqlSession): Promise<void> =>
        createInTransaction(creator, { ...wish, transaction: session }, path);
      const wait = waitOptionsOf(options);
      await writer.write({ what: "the new run", ledger: WORKFLOW_LEDGER, transaction, wait, isRepeatable: true, run });
      return id;
    },

    async signal(id, name, given = null, options = {}) {
      CHECKS.signal("options", options);
      checkWrites(options);
      const { transaction, expectedVersion, step, reason, by = path, writes = [] } = options;
      if (expectedVersion !== undefined)
        throw new InvalidOptionError("expectedVersion", expectedVersion, "left out with connectApp");
      const value = signalValueOf(given, RUN_DEFAULTS.valueBytesMax);
      const names = { id: checkName("id", id), name: checkName("name", name) };
      const sent = { ...names, ...value, by, ...(step && { step }), ...(reason && { reason }) };
      const run = (session: SqlSession): Promise<void> => queueSignal({ node, state }, session, sent, writes);
      const wait = waitOptionsOf(options);
      database.checkReadable(WORKFLOW_LEDGER);
      await writer.write({ what: "the signal", ledger: SIGNAL_LEDGER, transaction, wait, isRepeatable: false, run });
    },
  };
}

function checkWrites({ writes = [], transaction }: Pick<RunOptions, "writes" | "transaction">): void {
  if (writes.length === 0 || transaction !== undefined) return;
  const problem = "so begin a transaction, and give it as the option transaction";
  throw new InvalidOptionError("writes", undefined, "left out with connectApp unless there is a transaction", problem);
}
