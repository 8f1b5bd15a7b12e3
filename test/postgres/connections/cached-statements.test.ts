/** The functions that keep the plans of frequent statements, on a real server. */
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { INBOX } from "../../../machines/tasks/backlog/contract.js";
import { startApp } from "../../../src/app.js";
import { migrateCommand } from "../../../src/cli/migrate.js";
import { LOG_STATEMENTS, LogTable } from "../../../src/log/postgres/log-table.js";
import { LOG_LEDGER } from "../../../src/log/postgres/schema.js";
import { digestOf } from "../../../src/base/digest.js";
import { createFunctions, functionCall } from "../../../src/base/postgres/cached-statements.js";
import { Database, type DatabaseOptions } from "../../../src/base/postgres/database.js";
import { BACKLOG_LEDGER } from "../../../src/tasks/backlog/postgres-schema.js";
import { PostgresTable } from "../../../src/tasks/backlog/postgres-table.js";
import { startPgBouncer } from "../../support/servers/pgbouncer.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";
import { countedPool } from "../counted-pool.js";

const CALLS = [expect.stringContaining(".log_append("), expect.stringContaining(".log_read(")];

let server: Postgres;
let admin: Pool;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  admin = new Pool({ connectionString: server.connectionString }).on("error", () => {});
  return () => admin.end().then(() => server[Symbol.asyncDispose]());
});

function urlOf(role: string): string {
  return server.connectionString.replace("test@", `${role}@`);
}

/** Returns a function that appends a record, reads it back, and returns the statements that this took. */
async function openLog(url: string, options: DatabaseOptions): Promise<() => Promise<readonly string[]>> {
  const { pool, statements } = countedPool(url);
  const database = new Database({ ...options, pool }, LOG_LEDGER, 0);
  const table = new LogTable(database, "shop");
  await database.open();
  return async () => {
    statements.length = 0;
    const { sequence } = await table.append([Buffer.from("a")], "stamp");
    expect((await table.read(sequence)).records).toEqual([[sequence + 1, "stamp", "61"]]);
    return statements.filter((statement) => statement.startsWith("/*"));
  };
}

async function migrate(schema: string): Promise<void> {
  const log = vi.spyOn(console, "log").mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  expect(await migrateCommand(["--storage", server.connectionString, "--schema", schema])).toBe(0);
}

it("creates and calls the functions behind a transaction pooler, also if processes start at once", async () => {
  const bouncer = await startPgBouncer(server);
  onTestFinished(() => bouncer[Symbol.asyncDispose]());
  const logs = await Promise.all([1, 2, 3].map(() => openLog(bouncer.connectionString, { schema: "pooled" })));
  for (const write of logs) expect(await write()).toEqual(CALLS);
});

it("needs only the manual's privileges, also where new functions are not public by default", async () => {
  await admin.query("alter default privileges revoke execute on functions from public");
  await migrate("limited");
  await admin.query(`alter default privileges grant execute on functions to public;
    create role limited login; grant usage on schema limited to limited; grant select on limited.log_migrations to limited;
    grant select, insert, update on limited.logs to limited; grant select, insert, delete on limited.log_records to limited`);
  expect(await (await openLog(urlOf("limited"), { schema: "limited", autoMigrate: false }))()).toEqual(CALLS);
});

it("migrates a schema that has the functions of 0.12.0, whose names end in a digest", async () => {
  const database = new Database({ pool: admin, schema: "digests" }, LOG_LEDGER, 0);
  await database.migrate({ ...LOG_LEDGER, migrations: LOG_LEDGER.migrations.slice(0, 1) });
  const former = LOG_STATEMENTS.map((each) => ({ ...each, name: `${each.name}_0123456789ab` }));
  await admin.query(createFunctions("digests", former));
  expect(await (await openLog(server.connectionString, { schema: "digests" }))()).toEqual(CALLS);
});

// The statements share constants with other code. After a release, a change needs a new function and a new migration.
it("keeps the text of the migrations that create the functions", () => {
  const digests = [LOG_LEDGER, BACKLOG_LEDGER].map(({ migrations }) =>
    digestOf(migrations.find(({ name }) => name === "statements as functions")?.sql("s") ?? ""),
  );
  expect(digests).toEqual(["LTX4Pko19ym0XZ2J", "IcUzcBEWksjFp4SB"]);
});

it("cancels a call that was given up while it waited for a lock", async () => {
  const database = new Database({ connectionString: server.connectionString, schema: "locked" }, LOG_LEDGER, 0);
  onTestFinished(() => database.close());
  await database.open();
  const blocker = await admin.connect();
  onTestFinished(() => blocker.release(true));
  await blocker.query("begin; lock table locked.logs");
  const waiting = async (): Promise<unknown> =>
    (await admin.query("select from pg_stat_activity where wait_event_type = 'Lock' and query ~ 'log_read'")).rowCount;
  const read = functionCall("locked", "log_read", 2);
  const giveUp = new AbortController();
  const reading = database.rows(read, ["shop", 0], undefined, giveUp.signal);
  await expect.poll(waiting).toBe(1);
  giveUp.abort();
  await expect(reading).rejects.toThrow("before its caller gave up");
  await expect.poll(waiting).toBe(0);
});

it("reads few rows of large tables with the plans that it has made for empty ones", async () => {
  const pool = new Pool({ connectionString: server.connectionString, max: 1, idleTimeoutMillis: 0 });
  onTestFinished(() => pool.end());
  await migrate("grown");
  const tables = ["log_records", "task_backlog", "task_inbox"].map((name) => `grown.${name}`);
  for (const table of tables) await admin.query(`alter table ${table} set (autovacuum_enabled = false)`);
  await admin.query(`vacuum analyze ${tables.join(", ")}`);
  const log = new LogTable(new Database({ pool, schema: "grown" }, LOG_LEDGER, 0), "shop");
  const backlog = new PostgresTable(new Database({ pool, schema: "grown" }, BACKLOG_LEDGER, 0));
  let position = await backlog.position("shop");
  const runAll = async (number: number): Promise<void> => {
    await log.read((await log.append([Buffer.from("a")], "stamp")).sequence);
    await backlog.find(["id"], ["key"]);
    await backlog.find(["id"], ["key"], "backlog");
    await backlog.readLanes([{ lane: 1, after: 5_000, limit: 2 }]);
    await backlog.readInbox(2);
    const receipts = [
      [1, number],
      [INBOX, number],
    ] as const;
    const change = { flushed: position.flushed, rows: [], receipts, records: [], absent: ["a"], deleted: ["b"] };
    expect(await backlog.write(position, change)).toBe(true);
    position = { ...position, recorded: position.recorded + 1 };
  };
  await runAll(1);
  await admin.query(`update grown.logs set last = 10000;
    insert into grown.log_records select 'shop', n, 'stamp', 'a' from generate_series(2, 10000) n;
    insert into grown.task_backlog select 1, n, 0, n, n::text::bytea, n::text::bytea, '' from generate_series(1, 10000) n;
    insert into grown.task_inbox (id, key, task) select n::text::bytea, n::text::bytea, '' from generate_series(1, 10000) n`);
  // A backend reports its counters only between transactions.
  await pool.query("begin");
  await runAll(9_000);
  const { rows } = await pool.query<{ count: number }>(
    "select sum(pg_stat_get_xact_tuples_returned(oid))::integer as count from pg_class where relnamespace = 'grown'::regnamespace",
  );
  await pool.query("rollback");
  expect(rows[0]?.count).toBeGreaterThan(0);
  expect(rows[0]?.count).toBeLessThan(100);
});

it("runs large inputs on a replica that is not the root", async () => {
  const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
  const options = { name: "shop", storage: server.connectionString, schema: "large_inputs", logger };
  await using first = await startApp(options);
  await using second = await startApp({
    ...options,
    tasks: { echo: ({ input }) => input },
    parts: { tasks: { slots: 100 } },
  });
  const inputs = Array.from({ length: 100 }, (_, place) => `${place} `.padEnd(10_000, "x"));
  const created = await Promise.all(inputs.map((input) => second.tasks.create({ type: "echo", input })));
  expect(await Promise.all(created.map(({ result }) => result))).toEqual(inputs);
  expect(first.isRoot).toBe(true);
});
