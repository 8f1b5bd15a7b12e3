/** The database moves to another server under the same address, and the old server stays up. */
import { join } from "node:path";
import { Client, Pool } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { connectApp, startApp } from "../../src/app.js";
import { Connections } from "../../src/base/postgres/connections.js";
import { PostgresTransport } from "../../src/tree/transport/postgres/postgres-transport.js";
import { recorder } from "../app/shop.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/postgres.js";
import { startTcpProxy } from "../support/tcp-proxy.js";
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
  const transport = new PostgresTransport(connections, { namespace: "ft", tree: "shop", onError });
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

it("a connected process accepts a transaction on the new server, while its own connections lead to the old one", async () => {
  const [address, app] = [await movableAddress(), { name: "shop", schema: "joined" }];
  for (const { connectionString } of [old, next]) await (await startApp({ ...app, storage: connectionString })).stop();
  await using connected = await connectApp({ ...app, storage: address.url });
  const createInTransaction = async (id: string): Promise<void> => {
    const transaction = new Client({ connectionString: address.url });
    await transaction.connect();
    onTestFinished(() => transaction.end());
    await transaction.query("begin");
    await connected.tasks.create({ type: "mail", id, transaction });
    await transaction.query("commit");
  };
  await createInTransaction("before");

  address.move();
  await createInTransaction("after");
  await using moved = await startApp({ ...app, storage: next.connectionString });
  expect(await moved.tasks.list()).toMatchObject([{ id: "after" }]);
});
