/** The library's writes wait for the disk on a database whose default is not to. */
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { withDurableCommit } from "../../src/base/postgres/durable-commit.js";
import { connectApp } from "../../src/app.js";
import { counter, double, startShop, useShop, welcome } from "../app/shop.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";

let server: Postgres;
let admin: Pool;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  admin = new Pool({ connectionString: server.connectionString }).on("error", () => {});
  await admin.query(`
    create table seen (name text, setting text);
    create function note() returns trigger language plpgsql as
      $$ begin insert into public.seen values (tg_table_name, current_setting('synchronous_commit')); return null; end $$;
    create table t (n integer);
    create function silent() returns setof text language plpgsql as $$ begin insert into t values (1); end $$;
    ${triggerOn("t")}`);
  return () => admin.end().then(() => server[Symbol.asyncDispose]());
});

function triggerOn(table: string): string {
  return `create constraint trigger at_commit after insert or update on ${table} initially deferred
    for each row execute function public.note();`;
}

function poolWith(setting: string, max: number): Pool {
  const pool = new Pool({
    connectionString: server.connectionString,
    options: `-c synchronous_commit=${setting}`,
    max,
  });
  onTestFinished(() => pool.end());
  return pool;
}

async function takeSeen(): Promise<{ name: string; setting: string }[]> {
  const taken = "with taken as (delete from seen returning *) select distinct * from taken";
  return (await admin.query<{ name: string; setting: string }>(taken)).rows;
}

it.each([
  ["insert into t values (1)", []],
  ["insert into t select 2 where ') returning' <> '' returning n", [{ n: 2 }]],
  ['select "public".silent() as json', []],
  ['select json from "public".silent() as json', []],
  ["with a as (insert into t values (3) returning n) select n from a where n = 0", []],
  ["\n with a as (insert into t values (4), (5) returning n) select n from a order by n desc", [{ n: 5 }, { n: 4 }]],
  ["with a (n) as (select 6) insert into t select n from a -- it's last", []],
])("commits %j synchronously, with the same rows", async (statement, rows) => {
  const pool = poolWith("off", 1);
  expect((await pool.query(withDurableCommit(statement))).rows).toEqual(rows);
  expect(await takeSeen()).toEqual([{ name: "t", setting: "on" }]);
  expect((await pool.query("show synchronous_commit")).rows).toEqual([{ synchronous_commit: "off" }]);
});

it("keeps remote_apply, which waits for more", async () => {
  await poolWith("remote_apply", 1).query(withDurableCommit("insert into t values (1)"));
  expect(await takeSeen()).toEqual([{ name: "t", setting: "remote_apply" }]);
});

it("commits the events, runs and tasks of replicas and clients synchronously", async () => {
  const storage = poolWith("off", 10);
  await using app = await startShop({ storage, logger: "silent" });
  await using client = await connectApp({ name: "shop", storage });
  const work = async (visit: number): Promise<void> => {
    await useShop(app, visit);
    await app.workflows.of(welcome).run({ name: "Ada" }, { writes: [(sql) => sql.query("insert into t values (1)")] });
    await client.tasks.create(double, 1);
    await client.workflows.of(welcome).start({ name: "Bo" });
    await client.actors.of(counter).post("posted", { type: "add" }, { create: {} });
  };
  await work(1);
  const tables = ["actors", "actor_inbox", "task_inbox", "workflow_states"];
  for (const table of tables) await admin.query(triggerOn(`fractal_tree.${table}`));
  await takeSeen();
  await work(2);
  const seen = (await takeSeen()).map(({ name, setting }) => `${name} ${setting}`);
  expect(seen.toSorted()).toEqual([...tables, "t"].map((name) => `${name} on`).toSorted());
});
