/** Connections that end or fall silent, and queries that take long, on a real PostgreSQL. */
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { Pool, type PoolClient } from "pg";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, postgresActors } from "../../../src/actors.js";
import { createClient, createNode, memoryTransport } from "../../../src/index.js";
import { secretsIn } from "../../../src/base/postgres/errors.js";
import { postgresState } from "../../../src/workflows.js";
import { eventually } from "../../support/eventually.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

let connectionString: string;
let folder: string;
let admin: Pool;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  ({ connectionString, folder } = postgres);
  admin = new Pool({ connectionString }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

it("a part warns of a schema in its URL, unless it has the option schema", async () => {
  const emitWarning = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emitWarning.mockRestore());
  const url = `${connectionString}&schema=staging`;
  await postgresActors({ connectionString: url, schema: "staging" }).close();
  expect(emitWarning).not.toHaveBeenCalled();
  await postgresActors({ connectionString: url }).close();
  expect(String(emitWarning.mock.calls[0]?.[0])).toContain('the URL selects the schema "staging"');
});

describe("a user's pool without an error listener", () => {
  it("survives the end of an idle connection", async () => {
    const pool = new Pool({ connectionString, application_name: "idle" });
    onTestFinished(() => pool.end());
    await using state = postgresState({ pool });
    await state.initialize();
    await admin.query("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'idle'");
    await expect.poll(() => pool.totalCount).toBe(0);
  });

  it("has a listener on a connection from the moment of its checkout", async () => {
    const pool = new Pool({ connectionString });
    onTestFinished(() => pool.end());
    const listeners: number[] = [];
    pool.on("connect", (client: PoolClient) => process.nextTick(() => listeners.push(client.listenerCount("error"))));
    await using state = postgresState({ pool });
    await state.initialize();
    expect(listeners).toEqual([1]);
  });
});

it("closes the silent connections of a user's pool", async () => {
  const sockets: Socket[] = [];
  const proxy = createServer((client) => {
    const upstream = connect(`${folder}/.s.PGSQL.5432`);
    for (const socket of [client, upstream]) socket.on("error", () => {});
    client.on("close", () => upstream.destroy());
    client.pipe(upstream).pipe(client);
    sockets.push(client);
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const pool = new Pool({
    host: "127.0.0.1",
    port: (proxy.address() as AddressInfo).port,
    user: "test",
    database: "postgres",
    max: 2,
  });
  onTestFinished(() => pool.end().then(() => void proxy.close()));
  await using state = postgresActors({ pool, statementTimeoutMs: 500 });
  const store = await eventually(() => state.open("silent"));
  for (const read of [() => state.open("silent"), () => store.count({}, { timeoutMs: 600_000 })]) {
    await expect.poll(() => pool.idleCount).toBe(pool.totalCount);
    const silent = sockets.splice(0);
    for (const socket of silent) socket.unpipe().resume();
    await expect(read()).rejects.toMatchObject({ code: "STATE_UNAVAILABLE" });
    await expect.poll(() => silent.every(({ closed }) => closed)).toBe(true);
    await eventually<unknown>(read);
  }
});

it("lets a migration on a user's pool take as long as it needs", async () => {
  const pool = new Pool({ connectionString, application_name: "migration" });
  const other = await admin.connect();
  onTestFinished(() => (vi.useRealTimers(), other.release(true), pool.end()));
  await other.query(`begin; select pg_advisory_xact_lock(hashtext('fractal-tree "large"'))`);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  await using state = postgresState({ pool, schema: "large" });
  const migrating = state.migrate().then(() => "migrated", String);
  const blocked = "select from pg_stat_activity where application_name = 'migration' and wait_event_type = 'Lock'";
  while ((await admin.query(blocked)).rowCount === 0);
  vi.advanceTimersByTime(3_600_000);
  await other.query("commit");
  expect(await migrating).toBe("migrated");
});

describe("a query over a kind", () => {
  const waiting = async (): Promise<unknown[]> =>
    (await admin.query("select from pg_stat_activity where wait_event_type = 'Lock' and query like '%order by id%'"))
      .rows;

  async function blockedDevices() {
    const device = actorKind("device", createMachine({}));
    const transport = memoryTransport();
    const node = createNode({ path: "fleet", transport });
    await node.start();
    const state = postgresActors({ connectionString, shards: 1, statementTimeoutMs: 2_000 });
    const client = createClient({ root: "fleet", name: "reports", transport });
    await eventually(() => actors(node).host([device], { state }));
    const devices = actors(client).of(device);
    await devices.create("d");
    const blocker = await admin.connect();
    await blocker.query("begin; lock table fractal_tree.actors");
    onTestFinished(async () => {
      blocker.release(true);
      await client.stop();
      await node.stop();
      await state.close();
    });
    return { devices, unblock: () => blocker.query("commit") };
  }

  it("runs for as long as its caller waits", async () => {
    const { devices, unblock } = await blockedDevices();
    const counting = devices.count({ timeoutMs: 600_000 });
    const old =
      "select from pg_stat_activity where wait_event_type = 'Lock' and query_start < now() - interval '2.2 s'";
    await expect.poll(async () => (await admin.query(`${old} and query like '%count(*)%'`)).rowCount).toBe(1);
    await unblock();
    expect(await counting).toMatchObject({ total: 1 });
  });

  it("stops in the database when its caller gives up", async () => {
    const { devices } = await blockedDevices();
    const caller = new AbortController();
    const listing = devices.list({ timeoutMs: 600_000, signal: caller.signal }).catch(String);
    await expect.poll(waiting).toHaveLength(1);
    caller.abort(new Error("no longer needed"));
    expect(await listing).toContain("no longer needed");
    await expect.poll(waiting).toHaveLength(0);
  });
});

it("reads dead letters up to a size", async () => {
  await using state = postgresActors({ connectionString });
  const store = await state.open("letters");
  const letter = { id: "a", reason: "", data: new Uint8Array(100), expiresAtMs: 9e12 };
  await (await store.claim(0)).commit({ deadLetters: [1, 2, 3].map((atMs) => ({ ...letter, key: `${atMs}`, atMs })) });
  expect((await store.deadLetters({ limit: 10, bytesMax: 150 })).map(({ atMs }) => atMs)).toEqual([3, 2]);
});

it.each([
  ["postgresql://ada@db:5432/ada-prod", []],
  ["postgresql://ada:hunter2@db/shop", ["hunter2"]],
  ["ada:hunter2@db/shop", ["hunter2"]],
])("takes only the password of %s for a secret", (address, secrets) => {
  expect([...new Set(secretsIn(address))]).toEqual(secrets);
});
