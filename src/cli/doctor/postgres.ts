/** Checks of the PostgreSQL database that stores workflows. They only read. */
import { postgresState, type PostgresStateOptions } from "../../workflows/state/postgres-state.js";
import { type Finding, judged } from "./finding.js";
import { checkRuns } from "./runs.js";

interface Mode {
  readonly standby: boolean;
  readonly read_only: string;
}

/** @throws StateManagerError */
export async function checkPostgres(options: PostgresStateOptions, timeoutMs: number): Promise<readonly Finding[]> {
  await using state = postgresState(options);
  await state.initialize();
  return [judgeMode(await modeOf(options, timeoutMs)), await checkRuns(state, "PostgreSQL")];
}

function judgeMode({ standby, read_only: readOnly }: Mode): Finding {
  if (!standby && readOnly === "off")
    return judged("postgres", "it accepts writes, and the workflow tables are up to date");
  return {
    check: "postgres",
    status: "fail",
    found: `${standby ? "the server is a read-only standby" : "transactions are read-only"}, so no run can be written`,
    cure: standby ? "connect to the primary" : "turn default_transaction_read_only off for this user and database",
  };
}

async function modeOf({ connectionString }: PostgresStateOptions, timeoutMs: number): Promise<Mode> {
  const { default: pg } = await import("pg");
  const client = new pg.Client({ connectionString, connectionTimeoutMillis: timeoutMs, query_timeout: timeoutMs });
  client.on("error", () => {}); // the query reports it
  try {
    await client.connect();
    const statement = "select pg_is_in_recovery() as standby, current_setting('transaction_read_only') as read_only";
    return (await client.query<Mode>(statement)).rows[0] as Mode;
  } finally {
    await client.end();
  }
}
