/** Another session holds a snapshot, as `pg_dump` does, so that deleted rows stay in the tables. */
import { Client } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { INBOX_LEDGER, POSTS_FLOOR } from "../../src/actors/state/postgres/inbox-schema.js";
import { type InboxAnswer, InboxPoll } from "../../src/base/postgres/inbox-poll.js";
import { migrate } from "../../src/base/postgres/migrations.js";
import { counter, double, startShop } from "../app/shop.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { countedPool } from "./counted-pool.js";
import { approval } from "./till.js";

let server: Postgres;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  return () => server[Symbol.asyncDispose]();
});

async function connect(): Promise<Client> {
  const client = new Client({ connectionString: server.connectionString }).on("error", () => {});
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

async function inboxNamed(table: string) {
  const [reader, writer] = [await connect(), await connect()];
  await writer.query(`create table ${table} (number bigint generated always as identity primary key)`);
  const inbox = new InboxPoll(table, "number");
  const poll = async (times: number): Promise<number | null> => {
    const question = inbox.ask<number>(
      (floor) => `(select min(number) from ${table} where number >= ${floor})`,
      (first) => first,
    );
    const { rows } = await reader.query(`select ${question.expression} as answer`);
    const found = question.read(rows[0].answer as InboxAnswer<number>);
    return times === 1 ? found : await poll(times - 1);
  };
  return { reader, writer, inbox, poll };
}

it("the first poll after a commit finds its row, however long the transaction was open", async () => {
  const { writer, poll } = await inboxNamed("slow_inbox");
  expect(await poll(5)).toBeNull();
  await writer.query("begin; insert into slow_inbox default values");
  expect(await poll(5)).toBeNull();
  await writer.query("commit");
  expect(await poll(1)).toBe(1);
  await writer.query("delete from slow_inbox");
  expect(await poll(5)).toBeNull();
  await writer.query("insert into slow_inbox default values");
  expect(await poll(1)).toBe(2);
});

it("the floor rises while transactions overlap, and never past a row that may still commit or that waits", async () => {
  const { writer, inbox, poll } = await inboxNamed("busy_inbox");
  const other = await connect();
  await writer.query("insert into busy_inbox default values; delete from busy_inbox");
  await writer.query("begin; insert into busy_inbox default values");
  expect(await poll(5)).toBeNull();
  await other.query("begin; insert into busy_inbox default values");
  await writer.query("commit");
  expect([await poll(3), inbox.floor.number]).toEqual([2, 2]);
  await writer.query("insert into busy_inbox default values; delete from busy_inbox");
  expect([await poll(1), inbox.floor.number]).toEqual([null, 3]);
  expect([await poll(5), inbox.floor.number]).toEqual([null, 3]);
  await other.query("commit");
  expect([await poll(5), inbox.floor.number]).toEqual([3, 3]);
  await writer.query("delete from busy_inbox");
  expect([await poll(1), inbox.floor.number]).toEqual([null, 5]);
  await writer.query("truncate busy_inbox restart identity; insert into busy_inbox default values");
  expect(await poll(1)).toBe(1);
});

it("the end of a transaction that only deletes does not raise the floor past a later, open one", async () => {
  const { writer, poll } = await inboxNamed("swept_inbox");
  const sweeper = await connect();
  await writer.query("begin; insert into swept_inbox default values");
  await poll(3);
  await writer.query("commit");
  await sweeper.query("begin; delete from swept_inbox");
  await poll(1);
  await sweeper.query("commit");
  await writer.query("begin; insert into swept_inbox default values");
  expect(await poll(5)).toBeNull();
  await writer.query("commit");
  expect(await poll(1)).toBe(2);
});

it("a role that may not read the sequence finds rows too", async () => {
  const { reader, writer, poll } = await inboxNamed("guarded_inbox");
  await writer.query("create role reader; grant select on guarded_inbox to reader");
  await reader.query("set role reader");
  expect(await poll(5)).toBeNull();
  await writer.query("insert into guarded_inbox default values");
  expect(await poll(1)).toBe(1);
});

it("an idle application stops scanning its inboxes and its backlog, and still finds new work", async () => {
  const { pool, statements } = countedPool(server.connectionString);
  await using app = await startShop({ storage: pool, workflows: { definitions: [approval] } });
  const [dump, transaction] = [await connect(), await connect()];
  await dump.query("begin isolation level repeatable read read only; select 1");
  const counters = app.actors.of(counter);
  await counters.create("c");
  const work = async (count: number): Promise<void> => {
    const run = await app.workflows.start(approval);
    await transaction.query("begin");
    await counters.post("c", { type: "add" }, { transaction });
    await app.workflows.signal(run, "approved", count, { transaction });
    const { id } = await app.tasks.create(double, count, { transaction });
    await transaction.query("commit");
    expect(await app.tasks.result(id)).toBe(2 * count);
    expect((await app.workflows.result(run)).status).toBe("completed");
    await eventually(async () => expect((await counters.get("c"))?.context).toEqual({ count }));
  };
  await work(1);
  const latestPollOf = (table: string) => statements.findLast((text) => text.includes(`.${table}', '`)) ?? "";
  for (const table of ["actor_inbox", "task_inbox", "workflow_signals"])
    await eventually(() =>
      expect(latestPollOf(table)).toMatch(/case when mark = '\w+' and value = [1-9]\d* then null/),
    );
  await eventually(() => expect(latestPollOf("task_inbox")).not.toContain("task_backlog"));
  await work(2);
});

it("a host updates the function that takes posts in a schema of release 0.2.0", async () => {
  const client = await connect();
  await client.query("create schema upgraded");
  await migrate(client, '"upgraded"', { ...INBOX_LEDGER, migrations: INBOX_LEDGER.migrations.slice(0, 2) });
  await using app = await startShop({ storage: server.connectionString, schema: "upgraded" });
  await app.actors.of(counter).create("c");
  const source = "select prosrc from pg_proc where oid = 'upgraded.actors_take_posts'::regproc";
  await expect.poll(async () => (await client.query(source)).rows[0].prosrc).toContain(POSTS_FLOOR);
});

const INBOXES = ["actor_inbox", "task_inbox", "workflow_signals"];

/** Runs a statement again without its effects, and returns how many blocks of the inboxes and their indexes it has read. */
async function blocksRead(client: Client, text: string, values: unknown[]): Promise<number> {
  const count = async (): Promise<number> => {
    const { rows } = await client.query(
      `select sum(pg_stat_get_xact_blocks_fetched(oid))::integer as blocks from pg_class
       where relnamespace = 'busy'::regnamespace and relname ~ $1`,
      [`^(${INBOXES.join("|")})`],
    );
    return rows[0].blocks as number;
  };
  await client.query("begin");
  const before = await count();
  await client.query(text, values);
  const blocks = (await count()) - before;
  await client.query("rollback");
  return blocks;
}

it("after 1,000 posts, tasks and signals, no statement reads their deleted rows", async () => {
  const { pool, statements, values } = countedPool(server.connectionString);
  await using app = await startShop({ storage: pool, schema: "busy", workflows: { definitions: [approval] } });
  const [dump, client] = [await connect(), await connect()];
  const counters = app.actors.of(counter);
  await counters.create("c");
  const work = async (copies: number): Promise<void> => {
    const run = await app.workflows.start(approval);
    await client.query("begin");
    await counters.post("c", { type: "add", padding: "x".repeat(1_000) }, { transaction: client });
    await app.workflows.signal(run, "approved", 1, { transaction: client });
    const meta = { padding: "x".repeat(1_000) };
    await app.tasks.create(double, 1, { transaction: client, meta, limit: { key: "one", max: 1 } });
    await client.query(`
      insert into busy.actor_inbox (kind, shard, id, data)
        select kind, shard, id, data from busy.actor_inbox, generate_series(1, ${copies});
      insert into busy.task_inbox (id, task) select id, task from busy.task_inbox, generate_series(1, ${copies});
      with copied as (insert into busy.workflow_signals (workflow_id, bytes, signal)
        select 'gone', 0, to_json(repeat('x', 1000)) from generate_series(1, ${copies})) select;
      delete from busy.workflow_signals where workflow_id = 'gone';
      commit`);
    for (const table of INBOXES) {
      const last = `select pg_sequence_last_value(oid) as last from pg_class where relkind = 'S' and relname ~ '^${table}'`;
      const { rows } = await client.query(`${last} and relnamespace = 'busy'::regnamespace`);
      const latestPoll = () =>
        statements.findLast((text) => text.includes(`.${table}', '`) && text.includes("case when mark = '"));
      await expect.poll(latestPoll).toContain(`and value = ${rows[0].last} then null`);
    }
  };
  await dump.query("begin isolation level repeatable read read only; select 1");
  await work(1_000);
  values.clear();
  await work(0);
  expect((await counters.get("c"))?.context).toEqual({ count: 1_002 });
  const reads = [...values].filter(([text]) => /_inbox|take_posts|workflow_signals|backlog_(find|write)/.test(text));
  expect(reads.map(([text]) => text).join()).toContain("actors_take_posts");
  for (const [text, parameters] of reads)
    expect.soft(await blocksRead(client, text, parameters), text).toBeLessThan(30);
});
