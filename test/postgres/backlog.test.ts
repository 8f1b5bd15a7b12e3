/** The task queue with a backlog in PostgreSQL, and the same tests without one. */
import { Pool, type PoolClient } from "pg";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { NewRow } from "../../machines/tasks/backlog/contract.js";
import { type App, type AppOptions, startApp } from "../../src/app.js";
import { createNode, memoryLog, memoryTransport, type Node } from "../../src/index.js";
import type { CachedStatement } from "../../src/base/postgres/cached-statements.js";
import { BACKLOG_STATEMENTS } from "../../src/tasks/backlog/postgres-table.js";
import { Database } from "../../src/base/postgres/database.js";
import { postgresBacklog } from "../../src/postgres.js";
import { hosting, type HostingOptions, type RunningTask, type Tasks, tasks } from "../../src/services.js";
import type { MachineCalls } from "../../src/tasks/backlog/machine-calls.js";
import { TableWriter } from "../../src/tasks/backlog/table-writer.js";
import { Turns } from "../../src/tasks/backlog/turns.js";
import { partsOf } from "../../src/tasks/backlog/table.js";
import { SimulatedClock } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";
import { assignmentOrder, createMany, queueConformance, resultsOf } from "../tasks/backlog/conformance.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { limitFindings } from "../support/findings.js";

type Options = Omit<AppOptions, "name" | "storage">;

const TINY = { windowSize: 2, keysMax: 4 };
const echo = ({ input }: RunningTask): unknown => input;

let storage: string;
let admin: Pool;
let schemas = 0;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  admin = new Pool({ connectionString: storage }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

function start(options: Options = {}): Promise<App> {
  const parts = { backlog: TINY, ...options.parts };
  return startApp({ name: "shop", storage, schema: `s${++schemas}`, ...options, parts });
}

async function begin(pool = admin): Promise<PoolClient> {
  const client = await pool.connect();
  onTestFinished(() => client.release(true));
  await client.query("begin");
  return client;
}

async function count(table: string): Promise<number | null> {
  return (await admin.query(`select from ${table}`)).rowCount;
}

describe("without a backlog", () => {
  queueConformance((options) => startApp({ name: "shop", storage: "memory", ...options }));
});

describe("with a tiny window", () => {
  queueConformance(start);
});

it("accepts more than tasksMax, keeps few at the root, and hands the rest to the next root", async () => {
  const options = { schema: "many", parts: { services: { tasks: { tasksMax: 32 } } } };
  await using first = await start(options);
  await using second = await start(options);
  const created = await createMany(second, { type: "mail" }, 40);
  expect(await second.tasks.stats()).toMatchObject({ tasks: { waiting: 40 }, backlog: 38 });
  await first.stop();
  expect(await assignmentOrder(second, created)).toEqual(created.map((_, index) => index));
  await eventually(async () => expect(await count("many.task_backlog")).toBe(0));
});

it("keeps a burst of 3,000 tasks out of the backlog by default", async () => {
  await using app = await start({ parts: { backlog: {} } });
  await createMany(app, { type: "mail" }, 3_010);
  expect((await app.tasks.stats()).backlog).toBe(10);
});

it("bounds the window in bytes", async () => {
  await using app = await start({ parts: { backlog: { windowBytes: 100_000 } } });
  const created = await createMany(app, { type: "mail", input: "x".repeat(60_000) }, 10);
  expect((await app.tasks.stats()).backlog).toBe(8);
  await app.tasks.work({ mail: ({ input }) => String(input).length });
  expect(new Set(await resultsOf(created))).toEqual(new Set([60_000]));
});

it("creates a task exactly if its transaction commits, also out of order and with an id in use", async () => {
  await using app = await start({ tasks: { mail: echo } });
  const [early, late, failing] = [await begin(), await begin(), await begin()];
  const slow = await app.tasks.create({ type: "mail", input: "slow", transaction: early });
  const loser = await app.tasks.create({ type: "mail", input: "second", idempotencyKey: "k", transaction: early });
  const winner = await app.tasks.create({ type: "mail", input: "first", idempotencyKey: "k", transaction: late });
  const undone = await app.tasks.create({ type: "mail", transaction: failing });
  expect(await app.tasks.get(winner.id)).toBeNull();
  await late.query("commit");
  expect(await app.tasks.get(winner.id)).toMatchObject({ input: "first" });
  const results = resultsOf([winner, slow, loser]);
  await Promise.all([early.query("commit"), failing.query("rollback")]);
  expect(await results).toEqual(["first", "slow", "first"]);
  await expect(undone.result).rejects.toMatchObject({ reason: "UNKNOWN_TASK" });
  expect(await app.tasks.list()).toHaveLength(2);
});

it.for(["id", "idempotencyKey"])("leaves an %s to the transaction that has committed it", async (option) => {
  await using app = await start({ tasks: { mail: echo } });
  const transaction = await begin();
  for (const name of ["a", "b", "c"]) {
    await app.tasks.create({ type: "mail", input: "committed", [option]: name, transaction });
    await transaction.query("commit; begin");
    const later = await app.tasks.create({ type: "mail", input: "later", [option]: name });
    expect([later.isNew, await later.result]).toEqual([false, "committed"]);
  }
});

it("keeps the order of a transaction's tasks when a call names a later one", async () => {
  const starts: unknown[] = [];
  await using app = await start({ tasks: { mail: ({ input }) => starts.push(input) } });
  const transaction = await begin();
  const options = { type: "mail", limit: { key: "k", max: 1 }, transaction };
  const created = await createMany(app, options, 4);
  await transaction.query("commit");
  await app.tasks.get(created[3]?.id ?? "");
  await resultsOf(created);
  expect(starts).toEqual([0, 1, 2, 3]);
});

it("keeps a key's order across types, due times and a commit of several batches", async () => {
  await using app = await start({ parts: { backlog: { windowSize: 20 } } });
  const limit = { key: "account", max: 1 };
  const dated = await createMany(app, { type: "post", limit, runAt: Date.now() + 50 }, 30);
  await eventually(async () => expect((await app.tasks.stats()).tasks.delayed).toBe(0));
  const transaction = await begin();
  await createMany(app, { type: "import", transaction }, 500);
  const committed = await createMany(app, { type: "adjust", limit, transaction }, 2);
  await transaction.query("commit");
  const created = [...dated, ...committed, await app.tasks.create({ type: "close", limit })];
  const starts: string[] = [];
  const record = ({ id }: RunningTask): unknown => starts.push(id);
  await app.tasks.work({ post: record, adjust: record, close: record });
  await resultsOf(created);
  expect(starts).toEqual(created.map(({ id }) => id));
});

it("starts a key's task after committed ones whose inputs are too large for one read", async () => {
  await using app = await start();
  const limits = [{ key: "account", max: 1 }];
  const transaction = await begin();
  const committed = await createMany(app, { type: "post", limits, input: "x".repeat(60_000), transaction }, 110);
  await transaction.query("commit");
  const created = [...committed, await app.tasks.create({ type: "post", limits })];
  const starts: string[] = [];
  await app.tasks.work({ post: ({ id }) => void starts.push(id) });
  await resultsOf(created);
  expect(starts).toEqual(created.map(({ id }) => id));
});

it("runs a due task although replaceable tasks for tomorrow have filled tasksMax", async () => {
  await using app = await start({ tasks: { mail: echo }, parts: { services: { tasks: { tasksMax: 20 } } } });
  await createMany(app, (index) => ({ type: "mail", delayMs: 86_400_000, replace: { key: `cart-${index}` } }), 20);
  expect(await resultsOf(await createMany(app, { type: "mail" }, 3))).toEqual([0, 1, 2]);
});

it("runs due tasks although tasks that cannot start have filled the reserve too", async () => {
  const parts = { services: { tasks: { tasksMax: 16, reserveMax: 0 } } };
  await using app = await start({ tasks: { mail: echo }, parts });
  await createMany(app, (index) => ({ type: "mail", delayMs: 86_400_000, replace: { key: `cart-${index}` } }), 16);
  const ordered = (index: number) => ({ type: "mail", limit: { key: `k${index % 6}`, max: 1 } });
  expect(await resultsOf(await createMany(app, ordered, 30))).toHaveLength(30);
});

it("redrives a dead task although tasks for tomorrow have filled tasksMax", async () => {
  const parts = { services: { tasks: { tasksMax: 16, reserveMax: 4 } } };
  let attempts = 0;
  const mail = (): string => (++attempts === 1 ? expect.fail("no paper") : "sent");
  await using app = await start({ tasks: { mail }, parts, logger: recorder().logger });
  const { id } = await app.tasks.create({ type: "mail", retry: { maxAttempts: 1 } });
  await eventually(async () => expect(await app.tasks.get(id)).toMatchObject({ state: "dead" }));
  await createMany(app, (index) => ({ type: "mail", delayMs: 86_400_000, replace: { key: `cart-${index}` } }), 16);
  expect(await app.tasks.redriveMany()).toMatchObject({ count: 1 });
  await eventually(async () => expect(await app.tasks.get(id)).toMatchObject({ result: "sent" }));
});

it("names tasksMax while tasks in memory keep a type's due tasks in the backlog", async () => {
  const { logger, warnings } = recorder();
  await using app = await start({ logger, parts: { services: { tasks: { tasksMax: 16, reserveMax: 0 } } } });
  await createMany(app, (index) => ({ type: "mail", delayMs: 86_400_000, replace: { key: `cart-${index}` } }), 16);
  await app.tasks.work({}, { types: ["mail"] });
  const due = (await createMany(app, { type: "mail" }, 3))[2] ?? expect.unreachable();
  await eventually(async () => {
    expect((await app.tasks.explain(due.id)).explanation).toContain("have reached tasksMax (16)");
    expect(await limitFindings(app.node)).toMatchObject([
      { found: "The task queue is full: 17 of at most 16 tasks are unfinished" },
      { found: expect.stringContaining("tasksMax keeps") },
    ]);
    expect(warnings).toContainEqual(expect.objectContaining({ event: "tasks.heldUp", bound: "tasksMax" }));
  });
});

it("runs a type's tasks while tasks that cannot start have all of its keysMax", async () => {
  await using app = await start();
  const rateLimit = (index: number) => ({ key: `k${index % 8}`, max: 1, perMs: 3_600_000 });
  await createMany(app, (index) => ({ type: "print", rateLimit: rateLimit(index) }), 48);
  await createMany(app, (index) => ({ type: "mail", needs: ["gpu"], fairKey: `k${index % 6}` }), 24);
  const keyed = await createMany(app, (index) => ({ type: "mail", fairKey: `k${index % 3}` }));
  const plain = await createMany(app, { type: "print" });
  await app.tasks.work({ mail: echo, print: echo });
  for (const created of [keyed, plain]) expect(await resultsOf(created)).toEqual(created.map((_, index) => index));
});

it("runs further keys while limited keys have all of keysMax, and reports one that holds up later keys", async () => {
  const { logger, warnings } = recorder();
  await using app = await start({ logger, tasks: { mail: echo } });
  const limited = (key: string) => createMany(app, { type: "mail", rateLimit: { key, max: 1, perMs: 3_600_000 } }, 6);
  for (const key of ["k0", "k1", "k2", "k3"]) await limited(key);
  const free = await createMany(app, (index) => ({ type: "mail", fairKey: `f${index % 3}` }));
  expect(await resultsOf(free)).toEqual(free.map((_, index) => index));
  const beyond = await limited("k4");
  const later = await app.tasks.create({ type: "mail", input: "later", fairKey: "f0" });
  await eventually(async () => {
    expect((await app.tasks.explain(later.id)).explanation).toMatch(/keysMax.*waits for the limit k4/);
    expect(await limitFindings(app.node)).toMatchObject([{ found: expect.stringContaining("beyond keysMax") }]);
    expect(warnings).toContainEqual(expect.objectContaining({ event: "tasks.heldUp", bound: "keysMax" }));
  });
  for (const { id } of beyond.slice(2)) await app.tasks.cancel(id);
  expect(await later.result).toBe("later");
});

it("names keysMax for a task whose key has earlier tasks both in an overflow and in another type's line", async () => {
  await using app = await start();
  const limit = { key: "account", max: 1 };
  await createMany(app, { type: "print", limit }, 6);
  for (const key of ["k0", "k1", "k2", "k3"])
    await createMany(app, { type: "mail", rateLimit: { key, max: 1, perMs: 3_600_000 } }, 6);
  await createMany(app, { type: "mail", limit }, 6);
  const later = await app.tasks.create({ type: "print", input: "later", limit });
  await eventually(async () => expect((await app.tasks.explain(later.id)).explanation).toContain("keysMax"));
});

it("rejects a transaction that it cannot join, and leaves it usable", async () => {
  await using app = await start({ schema: "joined" });
  await using plain = await startApp({ name: "shop", storage: "memory" });
  await admin.query("create database other");
  const otherPool = new Pool({ connectionString: storage.replace("/postgres?", "/other?") });
  onTestFinished(() => otherPool.end());
  const [transaction, foreign] = [await begin(), await begin(otherPool)];
  const mail = { type: "mail", transaction };
  for (const create of [
    () => plain.tasks.create(mail),
    () => app.tasks.create({ ...mail, transaction: foreign }),
    () => app.tasks.create({ ...mail, transaction: admin }),
    () => app.tasks.create({ ...mail, debounce: { key: "k", delayMs: 1 } }),
    () => app.tasks.create({ ...mail, replace: { key: "k" } }),
    () => app.tasks.push("worker", mail),
  ])
    await expect(create()).rejects.toThrow(/^transaction must be/);
  for (const client of [transaction, foreign]) expect((await client.query("commit")).command).toBe("COMMIT");
  expect(await count("joined.task_inbox")).toBe(0);
});

/** Leaves the check of an input's size to the root, as before the first one has started. */
async function forgetLimit(schema: string): Promise<void> {
  await eventually(async () => expect(await count(`${schema}.task_queue_status`)).toBe(1));
  await admin.query(`delete from ${schema}.task_queue_status`);
}

it("makes dead letters of rows that it cannot admit, and leaves those of a newer format", async () => {
  await using app = await start({ schema: "bad", parts: { services: { tasks: { valueBytesMax: 100 } } } });
  const stored = await createMany(app, (index) => ({ type: "mail", id: `m${index}` }), 6);
  await eventually(async () => expect(await count("bad.task_backlog")).toBe(4));
  await forgetLimit("bad");
  const transaction = await begin();
  await transaction.query("update bad.task_backlog set task = 'junk' where id = 'm3'");
  await transaction.query("insert into bad.task_inbox (id, task, format) values ('junk', '', 1), ('new', '', 3)");
  await app.tasks.create({ type: "mail", id: "large", input: "x".repeat(500), transaction });
  const good = await app.tasks.create({ type: "mail", input: "good", transaction });
  await transaction.query("commit");
  await app.tasks.work({ mail: echo });
  expect(await resultsOf([good, ...stored.slice(4)])).toEqual(["good", 4, 5]);
  for (const [id, reason] of Object.entries({ large: "TOO_LARGE", junk: "cannot be read", m3: "cannot be read" }))
    expect(await app.tasks.explain(id)).toMatchObject({ state: "dead", explanation: expect.stringContaining(reason) });
  await eventually(async () => expect(await count("bad.task_inbox")).toBe(1));
  await expect(app.tasks.redrive("m3")).rejects.toMatchObject({ reason: "UNREADABLE_TASK" });
});

it("redrives an oversized row only once valueBytesMax allows it", async () => {
  await using first = await start({ schema: "large", parts: { services: { tasks: { valueBytesMax: 100 } } } });
  await forgetLimit("large");
  const transaction = await begin();
  await first.tasks.create({ type: "mail", id: "large", input: "x".repeat(500), transaction });
  await first.tasks.create({ type: "mail", id: "refused", ifUnrunnable: "refuse", transaction });
  await transaction.query("commit");
  await expect(first.tasks.redrive("large")).rejects.toMatchObject({ reason: "TOO_LARGE" });
  expect(await first.tasks.redriveMany()).toMatchObject({ count: 1, skipped: 1 });
  await first.stop();
  await using second = await start({
    schema: "large",
    tasks: { mail: echo },
    parts: { services: { tasks: { valueBytesMax: 1_000 } } },
  });
  await second.tasks.redrive("large");
  expect(await second.tasks.result("large")).toHaveLength(500);
});

it("looks up a batch of ids after an import without a plan that the server would compile", async () => {
  await using backlog = postgresBacklog({ connectionString: storage, schema: "imported" });
  await backlog.migrate();
  await admin.query(`alter table imported.task_inbox set (autovacuum_enabled = false);
    insert into imported.task_inbox (id, task) select int4send(n), repeat('x', 200)::bytea from generate_series(1, 40000) n`);
  const rows = vi.spyOn(Database.prototype, "rows");
  onTestFinished(() => rows.mockRestore());
  const ids = Array.from({ length: 500 }, (_, index) => `id-${index}`);
  expect(await partsOf(backlog).table.find(ids, [])).toEqual([]);
  const [call, values] = rows.mock.lastCall as [string, unknown[]];
  const statement = BACKLOG_STATEMENTS.find(({ name }) => call.includes(`.${name}(`)) as CachedStatement;
  const explained = await admin.query(`explain (format json) ${statement.sql("imported")}`, values);
  const jitAboveCost = 100_000;
  expect(explained.rows[0]["QUERY PLAN"][0].Plan["Total Cost"]).toBeLessThan(jitAboveCost);
});

it("enqueues the backlog's tasks again when the log is lost", async () => {
  await using backlog = postgresBacklog({ connectionString: storage, schema: "lost", ...TINY });
  const { logger, warnings } = recorder();
  const startRoot = async () => {
    const hosted = hosting(memoryLog(), { backlog });
    const root = createNode({ path: "shop", transport: memoryTransport(), logger, ...hosted });
    await root.start();
    return root;
  };
  await using first = await startRoot();
  for (const id of ["a", "b", "c", "d", "e"]) await tasks(first).create({ type: "mail", id, input: id });
  await tasks(first).stats();
  await first.stop();
  await using second = await startRoot();
  await tasks(second).work({ mail: echo });
  expect(await Promise.all(["c", "d", "e"].map((id) => tasks(second).result(id)))).toEqual(["c", "d", "e"]);
  expect(warnings).toMatchObject([{ event: "backlog.rebuilt", rows: 3 }]);
});

it.for(["no", "another"])("keeps the backlog's tasks while a root with %s backlog leads", async (which) => {
  await using backlog = postgresBacklog({ connectionString: storage, schema: `${which}_right`, windowSize: 1 });
  await using wrong = postgresBacklog({ connectionString: storage, schema: `${which}_wrong` });
  const [log, { logger, warnings }] = [memoryLog(), recorder()];
  const lead = async (options: HostingOptions, job: (queue: Tasks, root: Node) => Promise<unknown>): Promise<void> => {
    await using root = createNode({ path: "shop", transport: memoryTransport(), logger, ...hosting(log, options) });
    await root.start();
    await job(tasks(root), root);
  };
  await lead({ backlog }, (queue) =>
    Promise.all(["a", "b"].map((id) => queue.create({ type: "mail", id, input: id }))).then(() => queue.stats()),
  );
  const warning = which === "no" ? { event: "backlog.missing", tasks: 1 } : { event: "backlog.rebuilt", rows: 0 };
  await expect(lead({}, async () => {})).rejects.toMatchObject({
    cause: { code: "LOG_UNAVAILABLE", message: expect.stringContaining("1 of its tasks wait in a backlog") },
  });
  await lead(which === "no" ? { ignoreBacklog: true } : { backlog: wrong }, async (_, root) => {
    await eventually(() => expect(warnings).toContainEqual(expect.objectContaining(warning)));
    const findings = which === "no" ? [{ found: "The root ignores a backlog with 1 task" }] : [];
    expect(await limitFindings(root)).toMatchObject(findings);
  });
  await lead({ backlog }, async (queue) => {
    await queue.work({ mail: echo });
    await eventually(async () => expect((await queue.stats()).tasks.completed).toBe(2));
  });
  await lead({}, async (queue) => expect(await queue.result("b")).toBe("b"));
});

it.for(["before", "after"])("inserts each row once if a former root writes %s the position is read", async (when) => {
  await using backlog = postgresBacklog({ connectionString: storage, schema: `late_${when}` });
  const { table } = partsOf(backlog);
  const outbox: NewRow[] = [];
  const nothing = { receipts: [], records: [], absent: [], deleted: [] };
  const pending = { flushed: 0, rows: outbox, ...nothing };
  const peek = ({ type }: { readonly type: string }) => type !== "backlog.tasks" || { unfinished: [], ended: [] };
  const machine = { peek, decide: () => Promise.resolve(pending) } as unknown as MachineCalls;
  const port = { clock: new SimulatedClock(), log: "shop", term: 2, table, machine };
  const writer = new TableWriter({ ...port, turns: new Turns(port.clock), rebuilt: () => {}, willWake: () => {} });
  if (when === "after") await writer.flush();
  const former = await table.position("shop");
  for (const number of [1, 2, 3])
    outbox.push({ lane: 1, number, id: `m${number}`, task: ["mail", null, null, "", 1, null], wakeMs: null });
  await table.write(former, { flushed: 2, rows: outbox.slice(0, 2), ...nothing });
  await writer.flush();
  expect((await table.readLanes([{ lane: 1, after: 0, limit: 9 }])).map(({ id }) => id)).toEqual(["m1", "m2", "m3"]);
});

it("rejects wrong options", async () => {
  expect(() => postgresBacklog({ windowSize: 0 })).toThrow(/windowSize/);
  expect(() => hosting(memoryLog(), { backlog: {} as never })).toThrow(/postgresBacklog/);
  await expect(start({ parts: { backlog: { schema: "x" } as never } })).rejects.toThrow(/parts.backlog/);
});
