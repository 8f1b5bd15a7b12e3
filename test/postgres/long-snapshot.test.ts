/** Another session holds a snapshot, as `pg_dump` does, so that deleted rows stay in the tables. */
import { Client } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { type InboxAnswer, InboxPoll } from "../../src/base/postgres/inbox-poll.js";
import { counter, double, startShop } from "../app/shop.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/postgres.js";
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
  expect([await poll(5), inbox.floor.number]).toEqual([null, 2]);
  await other.query("commit");
  expect([await poll(5), inbox.floor.number]).toEqual([3, 3]);
  await writer.query("delete from busy_inbox");
  expect([await poll(5), inbox.floor.number]).toEqual([null, 5]);
  await writer.query("truncate busy_inbox restart identity; insert into busy_inbox default values");
  expect(await poll(1)).toBe(1);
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
  expect(latestPollOf("task_inbox")).not.toContain("task_backlog");
  await work(2);
});
