/** Late writes of a former holder, to a real PostgreSQL. */
import { expect, test } from "vitest";
import { GUARD_TABLE, guardTable, guardTransaction } from "../../src/services.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

test("a transaction of a former holder is refused; the latest one may write often", async () => {
  await using server = await startPostgres(await findPostgres());
  const [former, latest] = [server.connect(), server.connect()];
  await former.query(GUARD_TABLE);
  await former.query("create table stock (id text, count int)");
  await former.query("insert into stock values ('A1', 10)");

  await former.query("begin");
  await guardTransaction(former, "stock/A1", 1_765_000_000_000_001);
  let isThrough = false;
  await latest.query("begin");
  const next = guardTransaction(latest, "stock/A1", 1_765_000_000_000_002).then(() => (isThrough = true));
  await former.query("update stock set count = 9");
  expect(isThrough).toBe(false);
  await former.query("commit");
  await next;
  await latest.query("update stock set count = count - 1");
  await latest.query("commit");
  await latest.query("begin");
  await guardTransaction(latest, "stock/A1", 1_765_000_000_000_002);
  await latest.query("commit");

  await former.query("begin");
  await expect(guardTransaction(former, "stock/A1", 1_765_000_000_000_001)).rejects.toMatchObject({
    code: "STALE_TOKEN",
    resource: "stock/A1",
  });
  await former.query("rollback");
  expect((await former.query("select count from stock")).rows).toEqual(["8"]);
  for (const client of [former, latest]) client.close();
});

test("a session that creates the table waits for another that is creating it", async () => {
  await using server = await startPostgres(await findPostgres());
  const [first, second, observer] = [server.connect(), server.connect(), server.connect()];
  await first.query("begin");
  await first.query(GUARD_TABLE);
  const created = second.query(guardTable({ schema: "public" }));
  await expect
    .poll(async () => (await observer.query("select pid from pg_locks where not granted")).rows)
    .toHaveLength(1);
  await first.query("commit");
  await created;
  await expect(guardTransaction(second, "stock/A1", 1)).resolves.toBeUndefined();
});
