/** The undocumented names of `pg` that `base/postgres` reads. It goes on without a missing one, so only these tests notice. */
import { Socket } from "node:net";
import { Pool, type PoolConfig } from "pg";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { newestWaiterOf, onLogin, pgClientOf, pgClientsOf } from "../../src/base/postgres/pg-internals.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const postgres = await startPostgres(await findPostgres());
const { connectionString } = postgres;
afterAll(() => postgres[Symbol.asyncDispose]());

function poolOf(config: PoolConfig = {}): Pool {
  const pool = new Pool({ connectionString, max: 1, ...config });
  onTestFinished(() => pool.end());
  return pool;
}

it("a pool has options", () => {
  const config = { connectionString, max: 3, connectionTimeoutMillis: 5, password: () => "token" };
  expect(poolOf(config).options).toMatchObject(config);
});

it("a pool passes an entry of _pendingQueue to newClient, which adds to _clients", async () => {
  const pool = poolOf();
  const first = await pool.connect();
  const logins: unknown[] = [];
  onLogin(pool, (client, waiter) => logins.push(client, client.processID, waiter));
  const connecting = pool.connect();
  const waiter = newestWaiterOf(pool);
  first.release(true);
  const second = await connecting;
  second.release();
  expect(waiter).toBeDefined();
  expect(logins).toEqual([second, null, waiter]);
  expect(pgClientsOf(pool)).toEqual([second]);
});

it("a client has connection.stream, processID and readyForQuery", async () => {
  const client = await poolOf().connect();
  onTestFinished(() => client.release());
  expect(pgClientOf(client)?.connection.stream).toBeInstanceOf(Socket);
  const answer = client.query("select pg_backend_pid() as pid");
  expect(client).toHaveProperty("readyForQuery", false);
  expect((await answer).rows).toEqual([{ pid: pgClientOf(client)?.processID }]);
  expect(client).toHaveProperty("readyForQuery", true);
});

it.each([
  ["errorMessage", `postgresql://nobody@localhost/postgres?host=${postgres.folder}`],
  ["error", `postgresql://test@localhost/postgres?host=${postgres.folder}/missing`],
  ["end", `postgresql://test@localhost/postgres?host=${postgres.folder}/missing`],
])("the connection of a failed login emits %s", async (event, url) => {
  const pool = poolOf({ connectionString: url });
  const emitted = new Promise((resolve) => onLogin(pool, ({ connection }) => connection.once(event, resolve)));
  await expect(pool.connect()).rejects.toThrow(/does not exist|ENOENT/);
  await emitted;
});
