/** An upgrade beside an open transaction: a migration that alters the inbox, and a deploy that has an index to build. */
import { Client } from "pg";
import { type Ledger, migrate } from "../../../src/base/postgres/migrations.js";

const SCHEMA = '"fractal_tree"';
/** The lock of a transaction that has created a task. */
const WRITE = `lock table ${SCHEMA}.task_inbox in row exclusive mode`;
/** Far more than a migration may make a writer wait. */
const WAIT_MAX_MS = 3_000;

const NEXT_RELEASE: Ledger = {
  table: "chaos_migrations",
  migrations: [
    { name: "a column", oldestReader: 1, sql: (s) => `alter table ${s}.task_inbox add if not exists later text` },
  ],
};

/** Rejects if a writer is held up, or if the migration fails after the transaction has ended. */
export async function upgradeBesideTransaction(address: string, deploy: () => Promise<void>): Promise<void> {
  await using nightly = await connect(address);
  await using migrator = await connect(address);
  await using writer = await connect(address);
  await migrator.query(`drop table if exists ${SCHEMA}.${NEXT_RELEASE.table}`);
  await migrator.query(`drop index concurrently if exists ${SCHEMA}.task_records_type`);
  await nightly.query(`begin isolation level repeatable read; ${WRITE}; select 1`);
  const over = new AbortController();
  const deploying = deploy().finally(() => over.abort());
  const write = async (): Promise<void> => {
    while (!over.signal.aborted) {
      await writer.query(`set local lock_timeout = ${WAIT_MAX_MS}; ${WRITE}`);
      await writer.query("select pg_sleep(0.05)");
    }
  };
  const outcomes = await Promise.allSettled([
    migrate(migrator, SCHEMA, NEXT_RELEASE, { timeoutMs: Infinity }),
    write().finally(() => nightly.query("commit")),
    deploying,
  ]);
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}

async function connect(address: string): Promise<Client & AsyncDisposable> {
  const client = new Client(address).on("error", () => {});
  await client.connect();
  return Object.assign(client, { [Symbol.asyncDispose]: () => client.end() });
}
