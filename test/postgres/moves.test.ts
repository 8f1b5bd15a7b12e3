/** The database moves to another server under the same address, and the old server stays up. */
import { once } from "node:events";
import { join } from "node:path";
import { Client, Pool, type PoolClient } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { connectApp, type ConnectedApp, startApp } from "../../src/app.js";
import { Connections } from "../../src/base/postgres/connections.js";
import { PostgresTransport } from "../../src/tree/transport/postgres/postgres-transport.js";
import { recorder } from "../app/shop.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";
import { countedPool } from "./counted-pool.js";

const BEAT_MS = 20;

let old: Postgres;
let next: Postgres;

beforeAll(async () => {
  const programs = await findPostgres();
  [old, next] = await Promise.all([startPostgres(programs), startPostgres(programs)]);
  return () => Promise.all([old[Symbol.asyncDispose](), next[Symbol.asyncDispose]()]);
});

const socketOf = ({ folder }: Postgres): string => join(folder, ".s.PGSQL.5432");

async function run({ connectionString }: Postgres, ...statements: string[]): Promise<void> {
  const pool = new Pool({ connectionString, options: "-c default_transaction_read_only=off" });
  for (const statement of statements) await pool.query(statement);
  await pool.end();
}

function setReadOnly(isReadOnly: boolean): Promise<void> {
  return run(old, `alter system set default_transaction_read_only = ${isReadOnly}`, "select pg_reload_conf()");
}

async function movableAddress() {
  const proxy = await startTcpProxy(socketOf(old));
  onTestFinished(() => proxy.close());
  return { url: `postgresql://test@127.0.0.1:${proxy.port}/postgres`, move: () => proxy.moveTo(socketOf(next)) };
}

async function transportOn(connections: Connections, errors: Error[] = []): Promise<PostgresTransport> {
  const onError = (error: Error): void => void errors.push(error);
  const transport = new PostgresTransport(connections, {
    namespace: "ft",
    tree: "shop",
    secret: "s".repeat(16),
    onError,
  });
  onTestFinished(() => transport.close());
  await transport.start(BEAT_MS);
  return transport;
}

it("a transport stays in a read-only database until its address leads to another", async () => {
  const address = await movableAddress();
  const { pool, statements } = countedPool(address.url);
  const errors: Error[] = [];
  const running = await transportOn(new Connections({ pool }), errors);
  const heard: string[] = [];
  running.subscribe("news", (_, subject) => void heard.push(subject));
  await setReadOnly(true);
  onTestFinished(() => setReadOnly(false));
  await expect.poll(() => statements.filter((text) => text.includes("pg_database")).length).toBeGreaterThan(2);
  expect(errors).toEqual([]);

  address.move();
  const later = await transportOn(new Connections({ connectionString: address.url }));
  await eventually(() => {
    later.publish("news", new Uint8Array());
    expect(heard).toContain("news");
  });
  expect(errors).toMatchObject([{ message: expect.stringContaining("the database has moved") }]);
});

it("a replica listens where it writes, also if the old server is not read-only", async () => {
  const [storage, listening] = [await movableAddress(), await movableAddress()];
  const options = { name: "shop", storage: storage.url, listenUrl: listening.url, failoverMs: 3_000 };
  const { logger } = recorder();
  await (await startApp({ name: "shop", storage: next.connectionString })).stop();
  await using running = await startApp({ ...options, logger });

  storage.move();
  listening.move();
  await run(old, "alter schema fractal_tree rename to moved");
  const admin = countedPool(next.connectionString).pool;
  const listeners = async () =>
    (await admin.query("select from pg_stat_activity where query ~ '^select (count.)?pg_notify'")).rowCount;
  await expect.poll(listeners).toBe(1);
  expect(running.health.live).toBe(true);
});

/** Prepares the schema on both servers. */
async function appOnBoth(schema: string): Promise<{ name: string; schema: string }> {
  const app = { name: "shop", schema };
  for (const { connectionString } of [old, next]) await (await startApp({ ...app, storage: connectionString })).stop();
  return app;
}

async function createInTransaction({ tasks }: ConnectedApp, connectionString: string, id: string): Promise<void> {
  const transaction = new Client({ connectionString });
  await transaction.connect();
  onTestFinished(() => transaction.end());
  await transaction.query("begin");
  await tasks.create({ type: "mail", id, transaction });
  await transaction.query("commit");
}

it("a connected process accepts a transaction on the new server, while its own connections lead to the old one", async () => {
  const [address, app] = [await movableAddress(), await appOnBoth("joined")];
  const { pool } = countedPool(address.url);
  await using connected = await connectApp({ ...app, storage: address.url });
  await using pooled = await connectApp({ ...app, storage: pool });
  await createInTransaction(connected, address.url, "before");
  await createInTransaction(pooled, address.url, "pooled before");
  await Promise.all([1, 2, 3, 4].map(() => pool.query("select")));

  address.move();
  await createInTransaction(connected, address.url, "after");
  await createInTransaction(pooled, address.url, "pooled after");
  await using moved = await startApp({ ...app, storage: next.connectionString });
  expect((await moved.tasks.list()).map(({ id }) => id).toSorted()).toEqual(["after", "pooled after"]);
});

it("a connected process rejects transactions on another server, also while it gets no new connection", async () => {
  const app = await appOnBoth("mistaken");
  const { pool } = countedPool(old.connectionString);
  await using connected = await connectApp({ ...app, storage: pool });
  await createInTransaction(connected, old.connectionString, "right");
  const connect = pool.connect.bind(pool);
  const ended = new AbortController();
  const reachable = once(ended.signal, "abort");
  const slowly = (): Promise<PoolClient> => (pool.idleCount > 0 ? connect() : reachable.then(() => connect()));
  Object.assign(pool, { connect: slowly });

  const wrong = createInTransaction(connected, next.connectionString, "wrong").finally(() => ended.abort());
  await expect(wrong).rejects.toThrow("on another server");
});
