/** `connectApp`: work that a process writes without being a replica. */
import { Pool, type PoolClient } from "pg";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import {
  ActorError,
  type App,
  connectApp,
  type ConnectedApp,
  InvalidOptionError,
  operation,
  OrchestrationError,
  StateManagerError,
  task,
  workflow,
  WrongStateError,
} from "../../src/app.js";
import { postgresActors } from "../../src/actors.js";
import { recorder } from "../app/shop.js";
import { startPgBouncer } from "../support/servers/pgbouncer.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { queryOnce } from "../support/servers/postgres-replica.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";
import { countedPool } from "./counted-pool.js";
import { sold, startTills, till } from "./till.js";

const email = task("email", operation({ input: z.string(), output: z.void() }));
const greeting = workflow("greeting", operation({ input: z.object({ name: z.string() }), output: z.void() }))
  .sleep("rest", 1)
  .build();
const { logger } = recorder();
let postgres: Postgres;
let storage: string;

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  await prepare("fractal_tree");
  return () => postgres[Symbol.asyncDispose]();
});

function startReplica(schema: string, sent: string[] = []): Promise<App> {
  return startTills({ storage, schema, logger, tasks: email.handler(({ input }) => void sent.push(input)) });
}

async function prepare(schema: string): Promise<void> {
  await (await startReplica(schema)).stop();
}

function poolOf(connectionString: string, max: number): Pool {
  const pool = new Pool({ connectionString, max }).on("error", () => {});
  onTestFinished(() => pool.end());
  return pool;
}

async function transact(pool: Pool, end: string, work: (transaction: PoolClient) => Promise<unknown>): Promise<void> {
  const transaction = await pool.connect();
  try {
    await transaction.query("begin");
    await work(transaction);
    await transaction.query(end);
  } finally {
    transaction.release();
  }
}

/** Writes each kind of work under this id. */
async function writeAll(shop: ConnectedApp, id: string, options: { transaction?: PoolClient } = {}): Promise<void> {
  const tills = shop.actors.of(till);
  for (const input of [id, "repeated"])
    expect(await shop.tasks.create(email, input, { id, ...options })).toEqual({ id });
  await Promise.all([
    tills.create(id, [0], options),
    tills.post(id, sold(1), options),
    tills.post(id, sold(2), options),
  ]);
  expect(await shop.workflows.start("approval", { id, ...options })).toBe(id);
  await shop.workflows.signal(id, "approved", "yes", options);
}

/** Starts a replica, and waits for the work of these ids. Returns the inputs of the tasks that it has run. */
async function finishAll(schema: string, ids: readonly string[]): Promise<string[]> {
  const sent: string[] = [];
  await using app = await startReplica(schema, sent);
  for (const id of ids) {
    await expect.poll(async () => (await app.actors.of(till).get(id))?.context.sales).toEqual([0, 1, 2]);
    expect((await app.workflows.result(id)).steps["approve"]?.result).toBe("yes");
    await expect.poll(async () => (await app.tasks.get(id))?.state).toBe("completed");
  }
  expect(await app.actors.of(till).list()).toHaveLength(ids.length);
  expect(await app.workflows.list()).toHaveLength(ids.length);
  return sent.toSorted();
}

async function inboxRows(schema = "fractal_tree"): Promise<number> {
  return (await queryOnce(postgres, `select from ${schema}.task_inbox`)).length;
}

describe("without a replica", () => {
  it("keeps a task whose id or key belongs to another type as a dead one, which can be retried", async () => {
    await prepare("conflict");
    await using shop = await connectApp({ name: "shop", storage, schema: "conflict" });
    const refund = task("refund", operation<string, string>());
    await shop.tasks.create(email, "first", { id: "o-1", idempotencyKey: "k" });
    await shop.tasks.create(refund, "same id", { id: "o-1" });
    await shop.tasks.create(refund, "same key", { id: "o-2", idempotencyKey: "k" });
    await queryOnce(postgres, `select conflict.create_task('refund', '"from SQL"', '{"id": "o-1"}')`);
    await using app = await startTills({ storage, schema: "conflict", logger: "silent" });
    const deadIds = async () => (await app.tasks.list({ type: "refund", state: "dead" })).map(({ id }) => id);
    const derived = expect.stringMatching(/^o-1#\d+$/);
    await expect.poll(async () => (await deadIds()).toSorted()).toEqual([derived, derived, "o-2"]);
    expect((await app.tasks.get("o-1"))?.type).toBe("email");
    const ids = await deadIds();
    await app.tasks.work(refund.handler(({ input }) => input));
    await app.tasks.redriveMany({ type: "refund" });
    const results = await Promise.all(ids.map((id) => app.tasks.result(refund, id)));
    expect(results.toSorted()).toEqual(["from SQL", "same id", "same key"]);
  });

  it("logs a task that is dead because its input is too large", async () => {
    await prepare("oversized");
    await queryOnce(postgres, "delete from oversized.task_queue_status"); // as if no root had recorded its limit
    await using shop = await connectApp({ name: "shop", storage, schema: "oversized" });
    await shop.tasks.create(email, "x".repeat(100_000), { id: "o-1" });
    const warnings: object[] = [];
    const warn = (fields: object): void => void warnings.push(fields);
    await using app = await startTills({ storage, schema: "oversized", logger: { ...logger, warn } });
    const rejection = { event: "task.notAdmitted", task: "o-1", type: "email" };
    await expect.poll(() => warnings).toContainEqual(expect.objectContaining(rejection));
    expect((await app.tasks.get("o-1"))?.state).toBe("dead");
  });

  it("stores every kind of work behind PgBouncer in transaction mode, also in transactions", async () => {
    await prepare("pooled");
    await using pooler = await startPgBouncer(postgres);
    const pool = poolOf(pooler.connectionString, 3);
    await Promise.all([1, 2, 3].map(() => pool.query("select pg_sleep(0.05)")));
    await using shop = await connectApp({ name: "shop", storage: pooler.connectionString, schema: "pooled" });
    await transact(pool, "commit", (transaction) => writeAll(shop, "committed", { transaction }));
    await transact(pool, "rollback", (transaction) => writeAll(shop, "undone", { transaction }));
    await writeAll(shop, "plain");
    expect(await finishAll("pooled", ["committed", "plain"])).toEqual(["committed", "plain"]);
  });

  it("works in a transaction that holds a pool's only connection, and leaves the pool open", async () => {
    await prepare("single");
    const pool = poolOf(storage, 1);
    const shop = await connectApp({ name: "shop", storage: pool, schema: "single" });
    await transact(pool, "commit", (transaction) => writeAll(shop, "committed", { transaction }));
    await writeAll(shop, "plain");
    await shop.close();
    expect((await pool.query("select")).rowCount).toBe(1);
    expect(await finishAll("single", ["committed", "plain"])).toEqual(["committed", "plain"]);
  });

  it("needs three statements for the first task, one for each further task, and one connection", async () => {
    const { pool, statements } = countedPool(storage);
    await using shop = await connectApp({ name: "shop", storage: pool });
    await shop.tasks.create(email, "first");
    expect(statements).toHaveLength(3);
    const created = await Promise.all(
      Array.from({ length: 20 }, () => shop.tasks.create({ type: "email", input: "" })),
    );
    expect([statements.length, pool.totalCount, new Set(created.map(({ id }) => id)).size]).toEqual([23, 1, 20]);
  });

  it("starts a declared workflow, and checks its input", async () => {
    await using shop = await connectApp({ name: "shop", storage });
    await expect(shop.workflows.of(greeting).start({ name: 1 as never })).rejects.toThrow(InvalidOptionError);
    const id = await shop.workflows.of(greeting).start({ name: "ada" });
    await using app = await startReplica("fractal_tree");
    expect(await app.workflows.result(id)).toMatchObject({ status: "completed", variables: { name: "ada" } });
  });

  it("finishes the calls that were made before close, and rejects later ones", async () => {
    const before = await inboxRows();
    const shop = await connectApp({ name: "shop", storage });
    const calls = ["a", "b", "c"].map((input) => shop.tasks.create(email, input));
    await shop.close();
    expect(await inboxRows()).toBe(before + 3);
    await Promise.all(calls);
    await expect(shop.tasks.create(email, "late")).rejects.toThrow(WrongStateError);
  });

  it("reconnects after the loss of its connection, and gives up waiting at timeoutMs", async () => {
    await using proxy = await startTcpProxy(`${postgres.folder}/.s.PGSQL.5432`);
    await using shop = await connectApp({ name: "shop", storage: `postgres://test@127.0.0.1:${proxy.port}/postgres` });
    const before = await inboxRows();
    proxy.cut();
    await shop.tasks.create(email, "after the cut");
    expect(await inboxRows()).toBe(before + 1);
    proxy.pause();
    await expect(shop.tasks.create(email, "slow", {}, { timeoutMs: 50 })).rejects.toThrow("may still be stored");
    proxy.resume();
  });

  it("needs only the documented privileges for tasks and posts", async () => {
    await using state = postgresActors({ connectionString: storage });
    await state.migrate();
    await queryOnce(
      postgres,
      `create role web login; grant usage on schema fractal_tree to web;
       grant select on fractal_tree.application, fractal_tree.actor_kinds to web;
       grant insert on fractal_tree.task_inbox, fractal_tree.actor_inbox to web`,
    );
    await using shop = await connectApp({ name: "shop", storage: storage.replace("test@", "web@") });
    await expect(shop.tasks.create(email, "web", { id: "web" })).resolves.toEqual({ id: "web" });
    await expect(shop.actors.of(till).create("web")).resolves.toBeUndefined();
  });
});

describe("bad input", () => {
  it("rejects a storage that is no prepared database of this application, and creates nothing", async () => {
    const unprepared = connectApp({ name: "shop", storage, schema: "unprepared" });
    await expect(unprepared).rejects.toThrow(StateManagerError);
    await expect(unprepared).rejects.toThrow(/no replica of shop has prepared.*start a replica once/s);
    expect(await queryOnce(postgres, "select from pg_namespace where nspname = 'unprepared'")).toEqual([]);
    await expect(connectApp({ name: "blog", storage })).rejects.toThrow('name must be "shop"');
    for (const other of ["memory", "file:data"])
      await expect(connectApp({ name: "shop", storage: other })).rejects.toThrow("use startApp with this storage");
    await expect(connectApp({ name: "shop", storage: undefined })).rejects.toThrow("storage must be a postgres://");
    await expect(connectApp({ name: "shop", storage, actors: [] } as never)).rejects.toThrow("actors");
  });

  it("rejects what it cannot honour, and stores nothing", async () => {
    await using shop = await connectApp({ name: "shop", storage });
    const before = await inboxRows();
    const undecided = [{ debounce: { key: "a", delayMs: 1 } }, { replace: { key: "a" } }, { ifUnrunnable: "refuse" }];
    for (const options of undecided)
      await expect(shop.tasks.create(email, "a", options as never)).rejects.toThrow("through a replica from startApp");
    await expect(shop.tasks.create(email, 1 as never)).rejects.toThrow(InvalidOptionError);
    await expect(shop.tasks.create(email, "a", { transaction: poolOf(storage, 2) })).rejects.toThrow("transaction");
    await expect(shop.actors.of("typo").create("a")).rejects.toThrow(ActorError);
    await expect(shop.actors.of("typo").post("a", sold(1))).rejects.toThrow("check its name");
    await expect(shop.workflows.start("typo")).rejects.toThrow(OrchestrationError);
    await expect(shop.workflows.signal("missing", "approved")).rejects.toThrow(OrchestrationError);
    await expect(shop.workflows.start("approval", { writes: [{ text: "select" }] })).rejects.toThrow("a transaction");
    await expect(shop.workflows.signal("a", "b", 1, { expectedVersion: 1 })).rejects.toThrow("left out");
    expect(await inboxRows()).toBe(before);
  });

  it("rejects tables that a newer release has migrated beyond this one", async () => {
    await prepare("newer");
    await queryOnce(postgres, "update newer.backlog_migrations set oldest_reader = 99");
    await using shop = await connectApp({ name: "shop", storage, schema: "newer" });
    await expect(shop.tasks.create(email, "a")).rejects.toThrow("migrated by a newer release");
    expect(await inboxRows("newer")).toBe(0);
  });
});
