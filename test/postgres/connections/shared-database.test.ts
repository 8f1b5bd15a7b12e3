/** Upgrades, dumps and SQL in a database that is in use, and has objects of its user. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { Client } from "pg";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { type App, type AppOptions, operation, startApp, task } from "../../../src/app.js";
import { migrate } from "../../../src/base/postgres/migrations.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { BACKLOG_LEDGER } from "../../../src/tasks/backlog/postgres-schema.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../../support/servers/postgres.js";

const PATIENT = { timeout: PATIENCE_MS };

let server: Postgres;
let client: Client;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  client = new Client(server.connectionString);
  await client.connect();
  return () => client.end().then(() => server[Symbol.asyncDispose]());
});

async function rows(text: string): Promise<Record<string, unknown>[]> {
  return (await client.query(text)).rows as Record<string, unknown>[];
}

function start(schema: string, options: Partial<AppOptions> = {}, warnings: string[] = []): Promise<App> {
  const logger = { debug() {}, info() {}, warn: (_: object, text: string) => void warnings.push(text), error() {} };
  const storage = server.connectionString;
  return startApp({ name: "shop", storage, schema, failoverMs: 30_000, shutdownTimeoutMs: 500, logger, ...options });
}

async function openTransaction(statement: string): Promise<Client> {
  const session = new Client({ connectionString: server.connectionString, application_name: "nightly" });
  await session.connect();
  onTestFinished(() => session.end());
  await session.query(`begin isolation level repeatable read; ${statement}`);
  return session;
}

async function keep(schema: string, count: number): Promise<void> {
  await rows(`insert into ${schema}.task_records
    select convert_to('t' || n, 'UTF8'), null, 'mail', 'completed', n, 0, null, ms, ms, ms, ms, ''
    from generate_series(1, ${count}) n, lateral (select ${Date.now()} - n * 1000 as ms) times`);
}

/** Replaces the schema by dumps of it, one for each list of arguments. */
async function reload(schema: string, ...parts: readonly string[][]): Promise<void> {
  const programs = await findPostgres();
  const url = server.connectionString;
  const dumps = parts.map((part) => execFileSync(join(programs, "pg_dump"), [...part, "-n", schema, url]));
  await rows(`drop schema ${schema} cascade`);
  for (const input of dumps) execFileSync(join(programs, "psql"), ["-qX", "-v", "ON_ERROR_STOP=1", url], { input });
}

test("a blocked migration lets writes pass, names the session, and goes on when that ends", async () => {
  await migrate(client, '"old"', { table: BACKLOG_LEDGER.table, migrations: BACKLOG_LEDGER.migrations.slice(0, 1) });
  const insert = "insert into old.task_inbox (id, task) values ('a', '')";
  const nightly = await openTransaction(insert);
  const blocked = /blocked by the session with pid \d+ .*application nightly.*locks task_inbox/;
  const warnings: string[] = [];
  const starting = start("old", {}, warnings);
  await expect.poll(() => warnings.join(), PATIENT).toMatch(blocked);
  await rows(insert);
  await expect(start("old", { startTimeoutMs: 4_000 })).rejects.toThrow(blocked);
  await nightly.query("commit");
  await (await starting).stop();
});

test("a start does not wait for an index, and an interrupted build is repeated", async () => {
  await (await start("large")).stop();
  await keep("large", 5_000);
  await rows("drop index large.task_records_text");
  const dump = await openTransaction("select from large.task_records limit 1");
  const index = () => rows("select indisvalid from pg_index where indexrelid = to_regclass('large.task_records_text')");
  {
    await using app = await start("large", { tasks: { mail: () => 1 } });
    await expect.poll(index, PATIENT).toEqual([{ indisvalid: false }]);
    await app.tasks.create({ type: "mail", id: "new" });
    await expect.poll(() => rows("select from large.task_records where id = 'new'"), PATIENT).toHaveLength(1);
  }
  await rows("select pg_terminate_backend(pid) from pg_stat_progress_create_index");
  await using _ = await start("large");
  await dump.query("commit");
  await expect.poll(index, PATIENT).toEqual([{ indisvalid: true }]);
});

test("the user's objects stay as they are, and the library's appear once their names are free", async () => {
  await rows(`create schema own; create view own.tasks as select 'mine' as title;
    create function own.create_task(title text) returns text language sql as 'select title';
    create function own.task_text(id integer) returns integer language sql as 'select id';
    revoke execute on all functions in schema own from public`);
  const warnings: string[] = [];
  await using app = await start("own", { tasks: { mail: () => 1 } }, warnings);
  expect(await (await app.tasks.create({ type: "mail" })).result).toBe(1);
  expect(warnings).toEqual([expect.stringContaining("function create_task"), expect.stringContaining("view tasks")]);
  const mayExecute = "has_function_privilege('public', 'own.task_text(integer)', 'execute') as granted";
  expect(await rows(`select own.create_task(title), ${mayExecute} from own.tasks`)).toEqual([
    { create_task: "mine", granted: false },
  ]);
  await rows("drop view own.tasks");
  await using _ = await start("own");
  await expect.poll(() => rows("select type from own.tasks"), PATIENT).toEqual([{ type: "mail" }]);
});

test("a helper of create_task does not take over the calls of the user's function", async () => {
  await rows(`create schema timing;
    create function timing.task_length(id integer) returns integer language sql as 'select 90'`);
  await migrate(client, '"timing"', BACKLOG_LEDGER);
  expect((await client.query("select timing.task_length($1) as minutes", [7])).rows).toEqual([{ minutes: 90 }]);
});

test("a start names a table that is in its way, and a dump without data", async () => {
  await rows("create schema clash; create table clash.task_counts ()");
  await expect(start("clash")).rejects.toThrow(/"task_counts" already exists; rename/);
  await (await start("bare")).stop();
  await reload("bare", ["--schema-only"]);
  await expect(start("bare")).rejects.toThrow("schema-only dump");
});

test("a list that exceeds statement_timeout rejects with that cause", async () => {
  await using app = await start("slow", { storage: `${server.connectionString}&statement_timeout=2000` });
  await app.tasks.list();
  const blocker = await openTransaction("lock table slow.task_records");
  const error = { reason: "READ_TIMEOUT", message: expect.stringContaining("raise statement_timeout") as string };
  await expect(app.tasks.list()).rejects.toMatchObject(error);
  await expect(new Observer(app.node, { timeoutMs: PATIENCE_MS }).read("taskTrend", {})).rejects.toMatchObject(error);
  await expect(new Observer(app.node, { timeoutMs: 100 }).read("tasks", {})).rejects.toThrow("slow or blocked query");
  await blocker.query("commit");
});

test("an import holds up neither stats() nor another key, and keeps the order of its own keys", async () => {
  const ran: number[] = [];
  const charge = task("charge", operation<number, void>(), { limit: { key: "account", max: 1 } });
  await using app = await start("bulk", { tasks: charge.handler(({ input }) => void ran.push(input)) });
  const letters = (from: number, to: number): string => `insert into bulk.task_inbox (format, id, type, task)
    select 2, convert_to(n::text, 'UTF8'), 'letter', '{"type": "letter", "options": {"limit": {"key": "smtp", "max": 1}}}'
    from generate_series(${from}, ${to}) n`;
  await rows(`${letters(1, 2_000)}; select bulk.create_task('charge', '1'); ${letters(2_001, 4_000)};
    select bulk.create_task('charge', '2'); ${letters(4_001, 60_000)}`);
  await (
    await app.tasks.create(charge, 3)
  ).result;
  expect(ran).toEqual([1, 2, 3]);
  const { waiting, limited } = (await app.tasks.stats({ type: "letter" })).tasks;
  expect(waiting + limited).toBe(60_000);
  expect(await rows("select from bulk.task_inbox limit 1")).toHaveLength(1);
});

test("a task of another key does not put an import's delayed task before its earlier ones", async () => {
  const ran: number[] = [];
  const charge = task("charge", operation<number, void>(), { limit: { key: "account", max: 1 } });
  await using app = await start("timed", { tasks: charge.handler(({ input }) => void ran.push(input)) });
  await rows(`insert into timed.task_inbox (format, id, type, task)
    select 2, convert_to(n::text, 'UTF8'), 'letter', '{"type": "letter"}' from generate_series(1, 12000) n;
    select timed.create_task('charge', to_jsonb(n)) from generate_series(1, 3) n;
    select timed.create_task('charge', '4', '{"delayMs": 1}'); select pg_sleep(0.05)`);
  await app.tasks.create({ type: "other", limit: { key: "other", max: 1 } });
  await expect.poll(() => ran).toHaveLength(4);
  expect(ran).toEqual([1, 2, 3, 4]);
});

test("tasks from SQL get a declaration that is published later, in memory and in the backlog", async () => {
  const parts = { backlog: { windowSize: 3 } };
  await using previous = await start("early", { parts });
  await rows(`select early.create_task(type, to_jsonb(n), jsonb_build_object('id', type || n))
    from unnest('{payout,sync,merged}'::text[]) type, generate_series(1, 8) n order by n;
    select early.create_task('payout', '0', '{"retry": {"maxAttempts": 2, "initialDelayMs": 0}, "limit": {"key": "k", "max": 1}}')`);
  expect((await previous.tasks.stats()).tasks.waiting).toBe(25);
  const payouts: number[] = [];
  const syncs: number[] = [];
  const signature = operation<number, void>();
  const tasks = {
    ...task("payout", signature, { retry: { maxAttempts: 1 } }).handler(({ input }) => {
      payouts.push(input);
      throw new Error("declined");
    }),
    ...task("sync", signature, { limit: { key: "crm", max: 1 } }).handler(async ({ input }) => {
      syncs.push(input);
      await rows("select");
      syncs.push(input);
    }),
    ...task("merged", signature, { debounce: { key: "k", delayMs: 1 } }).handler(() => {}),
  };
  await using app = await start("early", { parts, tasks });
  const ended = { completed: 8, dead: 17, waiting: 0, limited: 0, delayed: 0 };
  await expect.poll(async () => (await app.tasks.stats()).tasks, PATIENT).toMatchObject(ended);
  expect(payouts.toSorted((one, other) => one - other).join("")).toBe("0012345678");
  expect(syncs.join("")).toBe("1122334455667788");
});

test("counts are corrected once after the load of a dump, and retention deletes nothing early", async () => {
  await (await start("moved")).stop();
  await keep("moved", 50);
  await reload("moved", ["--schema-only"], ["--data-only"]);
  const markAfterStart = async (): Promise<unknown> => {
    await using app = await start("moved", { parts: { services: { tasks: { endedMax: 60 } } } });
    await expect.poll(async () => (await app.tasks.stats()).tasks.completed, PATIENT).toBe(50);
    return await rows("select type from moved.task_counts where state = 'counted'");
  };
  expect(await markAfterStart()).toEqual(await markAfterStart());
  expect(await rows("select from moved.task_records")).toHaveLength(50);
});

test("usual queries read few of the kept tasks, and are not compiled beside many unread ones", async () => {
  await migrate(client, '"quick"', BACKLOG_LEDGER);
  await keep("quick", 20_000);
  await rows("analyze quick.task_records");
  for (const query of [
    "select * from quick.tasks order by created_at desc limit 50",
    "select * from quick.tasks where state = 'completed' order by ended_at desc limit 50",
    "select count(*) from quick.tasks where ended_at > now() - interval '1 minute'",
    "select count(*) from quick.tasks where created_at > now() - interval '1 minute'",
    "select id from quick.task_records where type = 'rare' order by created_ms, number limit 50",
  ]) {
    const plan = await rows(`explain (analyze, costs off) ${query}`);
    expect(plan.flatMap(Object.values).join("\n")).not.toMatch(/(rows=|Filter: )\d{4}/);
  }
  await rows(`insert into quick.task_inbox (format, id, type, task)
    select 2, convert_to(n::text, 'UTF8'), 'mail', '{}' from generate_series(1, 10000) n; analyze quick.task_inbox`);
  expect(JSON.stringify(await rows("explain select * from quick.tasks where id = '7'"))).not.toContain("JIT");
});
