/** `startApp` on PostgreSQL alone. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { inspect, promisify } from "node:util";
import { Client, Pool } from "pg";
import { beforeAll, expect, it, vi } from "vitest";
import { startApp } from "../../src/app.js";
import { counter, double, failureOf, recorder, runShopTwice, startShop, useShop } from "../app/shop.js";
import { eventually } from "../support/eventually.js";
import { freePort } from "../support/ports.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";

let postgres: Postgres;
let storage: string;
let admin: Pool;

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  admin = new Pool({ connectionString: storage }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

async function count(from: string): Promise<number | null> {
  return (await admin.query(`select from ${from}`)).rowCount;
}

async function expectNoConnection(): Promise<void> {
  await eventually(async () => expect(await count("pg_stat_activity where application_name = 'fractal-tree'")).toBe(0));
}

it("runs the shop, and closes its connections", async () => {
  expect(await runShopTwice({ storage })).toEqual([]);
  await expectNoConnection();
});

it("hands the root to a standby without waiting for its next poll of the log", async () => {
  // A standby then polls every 20 minutes.
  const options = { name: "shop", storage, schema: "handover", failoverMs: 100_000_000 };
  await using first = await startApp(options);
  await using second = await startApp(options);
  await first.stop();
  await eventually(() => expect(second.isRoot).toBe(true));
});

it("leaves a passed pool open, with every connection returned", async () => {
  const pool = new Pool({ connectionString: storage, max: 4 });
  expect(await runShopTwice({ storage: pool, schema: "pooled" })).toEqual([]);
  expect((await pool.query("select")).rowCount).toBe(1);
  expect(pool.idleCount).toBe(pool.totalCount);
  await pool.end();
});

it("goes on with its log while the user's queries hold the whole pool", async () => {
  const pool = new Pool({ connectionString: storage, max: 4 });
  const app = await startApp({ name: "shop", storage: pool, schema: "crowded" });
  const users = Array.from({ length: 4 }, () => pool.connect());
  await eventually(() => expect([pool.idleCount, pool.totalCount]).toEqual([0, 4]));
  await app.store.put("key", 1);
  expect(pool.waitingCount).toBeGreaterThan(0);
  await Promise.all(users.map(async (user) => (await user).release()));
  await admin.query(
    "select pg_terminate_backend(pid) from pg_stat_activity where query like '%\"crowded\"%' and pid <> pg_backend_pid()",
  );
  await app.store.put("key", 2);
  await app.stop();
  await pool.end();
});

it("rejects a listenUrl of another database before it creates a table", async () => {
  const listenUrl = storage.replace("/postgres?", "/template1?");
  await expect(startShop({ storage, listenUrl, schema: "astray" })).rejects.toThrow(/^listenUrl .* same database/);
  expect(await count("pg_namespace where nspname = 'astray'")).toBe(0);
  await expectNoConnection();
});

it("moves the root away from a replica that can write but not listen, and lets it lead again later", async () => {
  await using proxy = await startTcpProxy(`${postgres.folder}/.s.PGSQL.5432`);
  const { logger, warnings } = recorder();
  const setUp = { name: "shop", storage, schema: "deaf", failoverMs: 3_000, logger };
  await using deaf = await startApp({ ...setUp, listenUrl: `postgres://test@127.0.0.1:${proxy.port}/postgres` });
  await using other = await startApp(setUp);
  proxy.pause();
  proxy.cut();
  await eventually(() => expect([deaf.isRoot, other.isRoot]).toEqual([false, true]));
  await eventually(() => other.store.put("key", 1));
  expect(warnings).toContainEqual(expect.objectContaining({ event: "app.resigned" }));
  proxy.resume();
  await other.stop();
  await eventually(async () => expect((await deaf.store.get("key"))?.value).toBe(1));
});

it("keeps a standby running while the database rejects its connections", async () => {
  await admin.query("create database closing");
  const { logger, warnings } = recorder();
  const setUp = { name: "shop", storage: storage.replace("/postgres?", "/closing?"), logger };
  await using root = await startApp(setUp);
  await using standby = await startApp(setUp);
  await admin.query("alter database closing allow_connections false");
  await admin.query("select pg_terminate_backend(pid) from pg_stat_activity where datname = 'closing'");
  await eventually(() => expect(warnings).toContainEqual(expect.objectContaining({ event: "app.standbyDelayed" })));
  await admin.query("alter database closing allow_connections true");
  await eventually(() => standby.store.put("key", 1));
  await root.stop();
  await eventually(() => expect(standby.isRoot).toBe(true));
});

it("starts although connections break while it defines workflows and hosts actors", async () => {
  const pool = new Pool({ connectionString: storage });
  const triggers = new Set(["welcome", "actor_migrations"]);
  pool.on("connect", (client) => {
    const query = client.query.bind(client) as (text: string, values?: unknown[]) => Promise<unknown>;
    const breaking = (text: string, values?: unknown[]): Promise<unknown> =>
      values?.some((value) => triggers.delete(value as string)) === true
        ? query("select pg_terminate_backend(pg_backend_pid())")
        : query(text, values);
    Object.assign(client, { query: breaking });
  });
  const app = await startShop({ storage: pool, schema: "shaky", logger: recorder().logger });
  expect(triggers.size).toBe(0);
  await useShop(app, 1);
  await app.stop();
  await pool.end();
});

it("tells its logger that the database has lost records", async () => {
  const { logger, warnings } = recorder();
  await using _ = await startApp({ name: "shop", storage, schema: "forgetful", failoverMs: 3_000, logger });
  await admin.query("truncate forgetful.logs, forgetful.log_records");
  const lost = { event: "app.logWarning", message: expect.stringContaining("has lost records") as string };
  await eventually(() => expect(warnings).toContainEqual(expect.objectContaining(lost)));
});

it("rejects a pool that is too small, and a client", async () => {
  const connectionString = storage;
  await expect(startShop({ storage: new Pool({ connectionString, max: 2 }) })).rejects.toThrow(/max >= 4/);
  await expect(startShop({ storage: new Client({ connectionString }) as never })).rejects.toThrow(/got a Client/);
});

it("goes on at the second replica when the root's stops, and a caller never becomes the root", async () => {
  const { logger, warnings } = recorder();
  const setUp = { name: "shop", storage, schema: "pair", logger };
  await using first = await startShop(setUp);
  await using second = await startShop(setUp);
  await using caller = await startApp({ ...setUp, canBeRoot: false });
  await useShop(second, 1);
  await first.stop();
  await useShop(second, 2);
  expect(await (await caller.tasks.create(double, 2)).result).toBe(4);
  expect((await caller.actors.of(counter).get("c"))?.context).toEqual({ count: 2 });
  expect([first.isRoot, second.isRoot, caller.isRoot, warnings]).toEqual([false, true, false, []]);
});

it("says that a caller finds no root, and leaves nothing open", async () => {
  const starting = startApp({ name: "shop", storage, canBeRoot: false, startTimeoutMs: 1_000 });
  await expect(starting).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
  expect(await count("fractal_tree.replicas")).toBe(0);
  await expectNoConnection();
});

it("rejects another application's schema, and leaves nothing open", async () => {
  await (await startApp({ name: "bakery", storage, schema: "owned" })).stop();
  await expect(startApp({ name: "florist", storage, schema: "owned" })).rejects.toThrow(/"bakery".*another schema/);
  expect([await count("owned.application where name = 'bakery'"), await count("owned.replicas")]).toEqual([1, 0]);
  await expectNoConnection();
});

it("keeps the data of a URL with ?schema=, and rejects a URL of another environment", async () => {
  await admin.query("create database shared");
  const urlOf = (query: string): string => `${storage.replace("/postgres?", "/shared?")}&${query}`;
  const { logger, warnings } = recorder();
  const info = vi.fn<(fields: object) => void>();
  const start = (url: string, options = {}) =>
    startApp({ name: "shop", storage: url, logger: { ...logger, info }, ...options });
  await (await start(urlOf("schema=live"))).stop();
  await (await start(`"${urlOf("schema=live")}"\r\n`)).stop();
  const location = expect.stringContaining("the schema fractal_tree of the database shared") as string;
  const opened = info.mock.calls.map(([fields]) => fields).filter((fields) => "isNew" in fields);
  expect(opened).toMatchObject([true, false].map((isNew) => ({ location, isNew })));
  expect(warnings.map(({ event }) => event)).toEqual(["app.urlSchemaIgnored", "app.urlSchemaIgnored"]);

  for (const query of ["schema=staging", "options=-c%20search_path%3Dstaging"])
    await expect(start(urlOf(query))).rejects.toThrow(/^schema must be given.*"staging".*"live"/);
  await (await start(urlOf("schema=staging"), { schema: "staging" })).stop();
  // An explicit schema settles which environment the data belongs to.
  await (await start(urlOf("schema=public"), { schema: "fractal_tree" })).stop();
  await expect(start(urlOf("schema=live"))).rejects.toThrow(/"live".*"public"/);
});

it("opens the tables of format 1, and reads their owner and replicas", async () => {
  const dump = join(import.meta.dirname, "frozen", "app-format-1.sql");
  await promisify(execFile)(join(await findPostgres(), "psql"), ["-Xq", "-v", "ON_ERROR_STOP=1", "-f", dump, storage]);
  const setUp = { storage, schema: "format_1" };
  await expect(startApp({ ...setUp, name: "florist" })).rejects.toThrow(/"shop".*another schema/);
  await admin.query("update format_1.replicas set renewed_at = now() - interval '1 hour'");
  await admin.query("update format_1.replicas set renewed_at = now(), lease = '1 hour' where id like '651d%'");
  await using app = await startApp({ ...setUp, name: "shop" });
  expect(app.health.ready).toBe(true);
  // The two expired rows are gone, and the new replica has joined the live one.
  expect([await count("format_1.replicas"), await count("format_1.replicas where id like '651d%'")]).toEqual([2, 1]);
});

it.each(["fractal_tree", "unborn"])(
  "rejects a read-only database without waiting, for the schema %s",
  async (schema) => {
    const { logger, warnings } = recorder();
    const readOnly = `${storage}&options=${encodeURIComponent("-c default_transaction_read_only=on")}`;
    await expect(startShop({ storage: readOnly, schema, logger })).rejects.toThrow(/read-only.*connect to the primary/);
    expect(warnings).toEqual([]);
  },
);

it("creates no table without autoMigrate", async () => {
  await expect(startShop({ storage, schema: "manual", autoMigrate: false })).rejects.toThrow(/autoMigrate/);
  expect(await count("pg_namespace where nspname = 'manual'")).toBe(0);
});

it("gives up on a database that stays down, with the cause and without the password", async () => {
  const { logger, warnings } = recorder();
  const down = `postgres://ann:hunter2@127.0.0.1:${await freePort()}/shop`;
  const error = await failureOf(startShop({ storage: down, logger, startTimeoutMs: 700 }));
  expect(error).toMatchObject({ message: expect.stringContaining("ECONNREFUSED") as string });
  expect(inspect([error, warnings], { depth: 9 })).not.toContain("hunter2");
});

it("waits for a Unix socket that is not there yet, until the start is cancelled", async () => {
  const cancel = new AbortController();
  const logger = { ...recorder().logger, warn: () => cancel.abort(new Error("cancelled")) };
  await expect(startShop({ storage: `${storage}/none`, logger, signal: cancel.signal })).rejects.toThrow("cancelled");
});

it("bounds a connection that hangs", async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket)).listen(0, "127.0.0.1");
  await once(server, "listening");
  const silent = `postgres://127.0.0.1:${(server.address() as AddressInfo).port}/shop`;
  const error = await failureOf(startShop({ storage: silent, startTimeoutMs: 200 }));
  for (const socket of sockets) socket.destroy();
  server.close();
  expect(error).toMatchObject({
    code: "WAIT_TIMED_OUT",
    message: expect.stringContaining("does not answer") as string,
  });
});

it("starts when a database that was down comes up, and goes on after its restart", async () => {
  const { logger, warnings } = recorder();
  await postgres.crash();
  const starting = startShop({ storage, schema: "late", logger });
  await eventually(() => expect(warnings).toMatchObject([{ event: "app.waiting" }]));
  await postgres.restart(0);
  await using app = await starting;
  await useShop(app, 1);
  await postgres.restart(0);
  await eventually(() => app.workflows.list());
  await useShop(app, 2);
});
