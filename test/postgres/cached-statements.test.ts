/** The functions that keep the plans of frequent statements, on a real server. */
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { INBOX } from "../../machines/tasks/backlog/contract.js";
import { startApp } from "../../src/app.js";
import { migrateCommand } from "../../src/cli/migrate.js";
import { LogTable } from "../../src/log/postgres/log-table.js";
import { LOG_LEDGER } from "../../src/log/postgres/schema.js";
import { Database, type DatabaseOptions } from "../../src/base/postgres/database.js";
import { BACKLOG_LEDGER } from "../../src/tasks/backlog/postgres-schema.js";
import { PostgresTable } from "../../src/tasks/backlog/postgres-table.js";
import { loadRelease, PREVIOUS } from "../compat/releases.js";
import { startPgBouncer } from "../support/pgbouncer.js";
import { findPostgres, type Postgres, startPostgres } from "../support/postgres.js";
import { countedPool } from "./counted-pool.js";

const CALLS = [expect.stringMatching(/\.log_append_\w+\(/), expect.stringMatching(/\.log_read_\w+\(/)];
const TEXTS = [expect.stringContaining("insert into"), expect.stringContaining("union all")];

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

async function functionsIn(schema: string): Promise<string[]> {
  const { rows } = await admin.query<{ name: string }>(
    `select oid::regprocedure::text as name from pg_proc
     where pronamespace = $1::regnamespace and proname ~ '_[0-9a-f]{12}$' order by 1`,
    [schema],
  );
  return rows.map(({ name }) => name);
}

async function migrate(schema: string): Promise<void> {
  const log = vi.spyOn(console, "log").mockImplementation(() => {});
  onTestFinished(() => log.mockRestore());
  expect(await migrateCommand(["--storage", server.connectionString, "--schema", schema])).toBe(0);
}

async function createRole(name: string, schema: string): Promise<void> {
  await admin.query(`create role ${name} login; grant usage on schema ${schema} to ${name};
    grant select, insert, update, delete on all tables in schema ${schema} to ${name}`);
}

it("creates and calls the functions behind a transaction pooler, also if processes start at once", async () => {
  const bouncer = await startPgBouncer(server);
  onTestFinished(() => bouncer[Symbol.asyncDispose]());
  const logs = await Promise.all([1, 2, 3].map(() => openLog(bouncer.connectionString, { schema: "pooled" })));
  for (const write of logs) expect(await write()).toEqual(CALLS);
});

it("sends text as a role that may not create the functions, until migrate has created them", async () => {
  await migrate("limited");
  const all = await functionsIn("limited");
  expect(all).toHaveLength(10);
  await admin.query(`drop function ${all.join(", ")}`);
  await createRole("limited", "limited");
  expect(await (await openLog(urlOf("limited"), { schema: "limited" }))()).toEqual(TEXTS);
  expect(await (await openLog(urlOf("test"), { schema: "limited", autoMigrate: false }))()).toEqual(TEXTS);
  await migrate("limited");
  expect(await functionsIn("limited")).toEqual(all);
  expect(await (await openLog(urlOf("limited"), { schema: "limited", autoMigrate: false }))()).toEqual(CALLS);
});

it("sends text as a role that may not execute the functions", async () => {
  await migrate("denied");
  await createRole("denied", "denied");
  await admin.query("revoke execute on all functions in schema denied from public");
  expect(await (await openLog(urlOf("denied"), { schema: "denied" }))()).toEqual(TEXTS);
});

it.for([
  ["dropped", "drop function %", "read committed"],
  ["revoked", "revoke execute on function % from public", "serializable"],
] as const)("goes on without functions that are %s while it runs", async ([name, change, isolation]) => {
  await migrate(name);
  await createRole(name, name);
  await admin.query(`alter role ${name} set default_transaction_isolation = '${isolation}'`);
  const write = await openLog(urlOf(name), { schema: name });
  expect(await write()).toEqual(CALLS);
  await admin.query(change.replace("%", (await functionsIn(name)).join(", ")));
  await write();
  expect(await write()).toEqual(TEXTS);
});

it("cancels a call that was given up while it waited for a lock", async () => {
  const database = new Database({ connectionString: server.connectionString, schema: "locked" }, LOG_LEDGER, 0);
  onTestFinished(() => database.close());
  await database.open();
  const blocker = await admin.connect();
  onTestFinished(() => blocker.release(true));
  await blocker.query("begin; lock table locked.logs");
  const waiting = async (): Promise<unknown> =>
    (await admin.query("select from pg_stat_activity where wait_event_type = 'Lock' and query ~ 'log_read_'")).rowCount;
  const read = LOG_LEDGER.statements?.find(({ name }) => name === "log_read") ?? "";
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

// Release 0.5.0 (d39edd44) does not say how much a root may attach to an answer.
it.for([
  [PREVIOUS, "older"],
  [PREVIOUS, "newer"],
  ["d39edd44", "older"],
  ["d39edd44", "newer"],
] as const)("runs large inputs beside a replica of %s while the %s one is the root", async ([release, root]) => {
  const older = (await loadRelease(release)).startApp;
  const [startRoot, startWorker] = root === "older" ? [older, startApp] : [startApp, older];
  const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
  const options = { name: "shop", storage: server.connectionString, schema: `${root}_${release}`, logger };
  await using first = await startRoot(options);
  await using second = await startWorker({
    ...options,
    tasks: { echo: ({ input }) => input },
    parts: { tasks: { slots: 100 } },
  });
  const inputs = Array.from({ length: 100 }, (_, place) => `${place} `.padEnd(10_000, "x"));
  const created = await Promise.all(inputs.map((input) => second.tasks.create({ type: "echo", input })));
  expect(await Promise.all(created.map(({ result }) => result))).toEqual(inputs);
  expect(first.isRoot).toBe(true);
});
