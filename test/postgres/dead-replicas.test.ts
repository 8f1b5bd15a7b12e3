/** Which replicas count as dead by their closed connections. */
import { Pool, type PoolConfig } from "pg";
import { afterEach, beforeAll, expect, it } from "vitest";
import { APP_LEDGER } from "../../src/app/storage/app-schema.js";
import { resolveAppOptions } from "../../src/app/options/options.js";
import { Registration } from "../../src/app/storage/registration.js";
import { Database } from "../../src/base/postgres/database.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";

let postgres: Postgres;
let admin: Pool;
const opened: (() => Promise<void>)[] = [];

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  admin = new Pool({ connectionString: postgres.connectionString }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

afterEach(async () => {
  for (const close of opened.splice(0)) await close();
  await admin.query("delete from fractal_tree.replicas");
});

interface Registered {
  readonly registration: Registration;
  /** Closes the connections, and allows no new ones. */
  kill(): Promise<void>;
}

/** No regular renewal but the first happens while a test runs. */
async function register(path: string, config: PoolConfig = {}, prepare?: (pool: Pool) => void): Promise<Registered> {
  const proxy = await startTcpProxy(`${postgres.folder}/.s.PGSQL.5432`);
  const address = { host: "127.0.0.1", port: proxy.port, user: "test", database: "postgres" };
  const pool = new Pool({ ...address, application_name: path, idleTimeoutMillis: 0, ...config });
  prepare?.(pool);
  const options = { ...resolveAppOptions({ name: "shop", storage: pool, failoverMs: 3_600_000 }), path };
  const registration = new Registration(new Database({ pool }, APP_LEDGER, 30_000), pool, options);
  opened.push(async () => {
    await registration.close();
    await pool.end();
    await proxy.close();
  });
  await registration.register(new AbortController().signal);
  await expectRows(`fractal_tree.replicas where id = '${path}' and server_started_at is not null`, 1);
  const kill = async (): Promise<void> => {
    await proxy.close();
    await expectRows(`pg_stat_activity where application_name = '${path}'`, 0);
  };
  return { registration, kill };
}

async function expectRows(from: string, count: number): Promise<void> {
  await eventually(async () => expect((await admin.query(`select from ${from}`)).rowCount).toBe(count));
}

it("reports a replica whose connections have closed, and no idle one", async () => {
  const [{ registration }, victim] = [await register("observer"), await register("victim"), await register("idle")];
  expect(await registration.suspects.find()).toEqual([]);
  await victim.kill();
  expect(await registration.suspects.find()).toMatchObject([
    { path: "victim", evidence: "closed", failoverMs: 3_600_000 },
  ]);
});

it("reports a replica to a role that cannot see the sessions' details, until a server process crashes", async () => {
  const victim = await register("victim");
  await admin.query(`create role shop; grant usage on schema fractal_tree to shop;
    grant all on all tables in schema fractal_tree to shop`);
  const { registration } = await register("observer", { options: "-c role=shop" });
  expect(await registration.suspects.find()).toEqual([]);
  await victim.kill();
  expect(await registration.suspects.find()).toMatchObject([{ path: "victim", evidence: "closed" }]);
  await crashOwnBackend();
  await eventually(async () => expect(await registration.suspects.find()).toEqual([]));
});

it("does not report a replica whose pool has closed its idle connections", async () => {
  const { registration } = await register("observer");
  await register("thrifty", { idleTimeoutMillis: 50 });
  await expectRows("fractal_tree.replicas where id = 'thrifty' and pids is null", 1);
  await expectRows("pg_stat_activity where application_name = 'thrifty'", 0);
  expect(await registration.suspects.find()).toEqual([]);
});

it("does not report a replica whose connections have the made-up process ids of a pooler", async () => {
  const { registration } = await register("observer");
  await register("pooled", {}, (pool) => pool.on("connect", (client) => Object.assign(client, { processID: -7 })));
  expect(await registration.suspects.find()).toEqual([]);
});

it("reports a replica whose last renewal is older than all other sessions, if it was seen connected since", async () => {
  const [victim, { registration }] = [await register("victim"), await register("observer")];
  await admin.query("update fractal_tree.replicas set renewed_at = now() - interval '10 minutes'");
  expect(await registration.suspects.find()).toEqual([]);
  await victim.kill();
  expect(await registration.suspects.find()).toMatchObject([{ path: "victim", evidence: "closed" }]);
});

it("lists a new connection without waiting for the next renewal", async () => {
  let pool = admin;
  await register("growing", { max: 4 }, (own) => void (pool = own));
  const clients = await Promise.all([pool.connect(), pool.connect(), pool.connect(), pool.connect()]);
  for (const client of clients) client.release();
  expect(pool.totalCount).toBe(4);
  await expectRows("fractal_tree.replicas where id = 'growing' and cardinality(pids) = 4", 1);
});

it("does not carry process ids over from another server", async () => {
  const { rows } = await admin.query<{ pid: number }>("select pg_backend_pid() as pid");
  const processID = rows[0]?.pid;
  const moved = await register("moved", {}, (pool) =>
    pool.on("connect", (client) => Object.assign(client, { processID })),
  );
  await admin.query("update fractal_tree.replicas set pids = $1, server_started_at = '2001-01-01'", [[processID]]);
  moved.registration.countSoon();
  await expectRows("fractal_tree.replicas where pids is null", 1);
  expect(await (await register("observer")).registration.suspects.find()).toEqual([]);
});

it("calls a candidate spare while two older ones live that are not the root", async () => {
  const [root, first, second] = [await register("root"), await register("first"), await register("second")];
  await eventually(() => expect(second.registration.isSpare).toBe(true));
  root.registration.setStandby(false);
  await expectRows("fractal_tree.replicas where id = 'root' and standby_since is null and pids is not null", 1);
  const isSpare = async (path: string): Promise<boolean> => {
    const { registration } = await register(path);
    // Closing waits for the renewal in flight, and leaves the list as it was.
    await registration.close();
    return registration.isSpare;
  };
  expect(await isSpare("beside two")).toBe(true);
  await first.kill();
  expect(await isSpare("beside a dead one")).toBe(false);
  await register("third");
  expect(await isSpare("beside two again")).toBe(true);
  await admin.query("update fractal_tree.replicas set renewed_at = now() - interval '40 minutes' where id = 'third'");
  expect(await isSpare("beside a silent one")).toBe(false);
});

it("names a successor only while most live replicas freshly reach no root, and one of them is a candidate", async () => {
  const { registration: root } = await register("root");
  const [first, second, third] = [await register("first"), await register("second"), await register("third")];
  const expectSuccessor = (path: string | null): Promise<void> =>
    eventually(async () => {
      root.countSoon();
      expect(root.successor).toBe(path);
    });
  for (const { registration } of [first, second, third]) registration.setRootless(true);
  await expectSuccessor("first");
  third.registration.setRootless(false);
  await expectSuccessor(null);
  await third.kill();
  await expectSuccessor("first");
  first.registration.setStandby(false);
  await expectSuccessor("second");
  second.registration.setStandby(false);
  await expectSuccessor(null);
  second.registration.setStandby(true);
  await expectSuccessor("second");
  // The row of a replica of 0.4.0.
  await admin.query("insert into fractal_tree.replicas values ('old', 'host', 'postgres', now(), '1 hour')");
  await expectSuccessor(null);
  await admin.query("update fractal_tree.replicas set renewed_at = now() - interval '2 hours' where id = 'old'");
  await expectSuccessor("second");
  await admin.query("update fractal_tree.replicas set renewed_at = now() - interval '20 minutes' where id = 'first'");
  await expectSuccessor(null);
});

it.each([
  ["a restart", () => postgres.restart(0)],
  ["the crash of a server process", crashOwnBackend],
])("reports no replica after %s", async (_, disrupt) => {
  const [{ registration }, victim] = [await register("observer"), await register("victim")];
  await victim.kill();
  await disrupt();
  await eventually(async () => expect(await registration.suspects.find()).toEqual([]));
  await expectRows("fractal_tree.replicas where id = 'victim' and pids is not null", 1);
});

/** The server ends all sessions and recovers, and its start time stays. */
async function crashOwnBackend(): Promise<void> {
  const { rows } = await admin.query<{ pid: number }>("select pg_backend_pid() as pid");
  process.kill((rows[0] as { pid: number }).pid, "SIGKILL");
}
