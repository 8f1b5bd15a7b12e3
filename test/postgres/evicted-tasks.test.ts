/** Every reader finds an ended task that only the table of records has. The tests insert such records by hand. */
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { createMachine } from "xstate";
import { firstStand, type TaskRow, toStandRow } from "../../machines/tasks/rows.js";
import type { TaskState } from "../../machines/tasks/task.js";
import { actorKind, type App, fromTask, operation, startApp, task } from "../../src/app.js";
import { encodeOutcome } from "../../src/tasks/backlog/record-codec.js";
import { encodeRow } from "../../src/tasks/backlog/row-codec.js";
import { unhandledTasks } from "../../src/tasks/tasks.js";
import { recorder } from "../app/shop.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

interface Evicted {
  readonly id: string;
  readonly state?: TaskState;
  readonly type?: string;
  readonly key?: string;
  readonly input?: unknown;
  /** How long ago it ended. It was created a second earlier. */
  readonly ageMs?: number;
}

const HOUR_MS = 3_600_000;

let storage: string;
let admin: Pool;
let schemas = 0;
let numbers = 0;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  admin = new Pool({ connectionString: storage }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

async function startWith(evicted: readonly Evicted[]): Promise<App> {
  const schema = `s${++schemas}`;
  const app = await startApp({ name: "shop", storage, schema, parts: { backlog: { windowSize: 2 } } });
  onTestFinished(() => app.stop());
  await app.tasks.stats();
  const nowMs = Date.now();
  for (const each of evicted) await insert(schema, each, nowMs);
  return app;
}

async function insert(schema: string, evicted: Evicted, nowMs: number): Promise<void> {
  const { id, state = "completed", type = "mail", key, input = 0, ageMs = 1_000 } = evicted;
  const endedMs = nowMs - ageMs;
  const createdMs = endedMs - 1_000;
  const row: TaskRow = [type, key === undefined ? null : { idempotencyKey: key }, null, "0", createdMs, null, input];
  const stand = toStandRow({ ...firstStand(row), state, sinceMs: endedMs });
  const end = state === "completed" ? ([stand, "", null, 42] as const) : ([stand, "it failed", null] as const);
  const outcome = encodeOutcome({ end, failures: [] });
  const names = [id, key, type].map((name) => (name === undefined ? null : Buffer.from(name)));
  await admin.query(
    `insert into ${schema}.task_records (id, key, type, state, number, attempts, created_ms, due_ms, ended_ms, task, outcome)
     values ($1, $2, $3, $4, $5, 0, $6, $6, $7, $8, $9)`,
    [...names, state, ++numbers, createdMs, endedMs, encodeRow(row), outcome],
  );
}

it("describes an evicted task, and returns its result", async () => {
  const { tasks } = await startWith([
    { id: "sent\0", input: 7 },
    { id: "failed", state: "dead" },
  ]);
  expect(await tasks.get("sent\0")).toMatchObject({ state: "completed", input: 7, result: 42 });
  expect(await tasks.result("sent\0")).toBe(42);
  expect((await tasks.explain("failed")).explanation).toContain("it failed");
  expect(await tasks.cancel("failed")).toBe("dead");
});

it("keeps the id and the key of an evicted task, also against a transaction", async () => {
  const { tasks } = await startWith([{ id: "first", key: "invoice" }]);
  expect(await tasks.create({ type: "mail", id: "first" })).toMatchObject({ isNew: false });
  expect(await tasks.create({ type: "mail", idempotencyKey: "invoice" })).toMatchObject({ id: "first", isNew: false });
  const transaction = await admin.connect();
  onTestFinished(() => transaction.release(true));
  await transaction.query("begin");
  await tasks.create({ type: "mail", id: "first", transaction });
  const byKey = await tasks.create({ type: "mail", idempotencyKey: "invoice", transaction });
  await transaction.query("commit");
  expect(await byKey.result).toBe(42);
  expect((await tasks.stats()).tasks).toMatchObject({ completed: 1, waiting: 0 });
});

it("ignores a record whose retention is over", async () => {
  const { tasks } = await startWith([
    { id: "old", key: "reused", ageMs: 2 * HOUR_MS },
    { id: "newer", key: "reused" },
    { id: "dead", state: "dead", ageMs: 2 * HOUR_MS },
  ]);
  expect(await tasks.get("old")).toBeNull();
  expect(await tasks.get("dead")).toMatchObject({ state: "dead" });
  expect(await tasks.create({ type: "mail", idempotencyKey: "reused" })).toMatchObject({ id: "newer" });
  expect(await tasks.create({ type: "mail", id: "old" })).toMatchObject({ isNew: true });
});

it("counts evicted tasks by type and state", async () => {
  const { tasks } = await startWith([{ id: "a" }, { id: "b", type: "print" }, { id: "c", state: "dead" }]);
  await tasks.create({ type: "mail", id: "d" });
  await tasks.resolve("d", null);
  expect((await tasks.stats()).tasks).toMatchObject({ completed: 3, dead: 1 });
  expect((await tasks.stats({ type: "print" })).tasks).toMatchObject({ completed: 1, dead: 0 });
});

it("redrives and deletes an evicted task", async () => {
  const { tasks } = await startWith([
    { id: "failed", state: "dead", input: 7 },
    { id: "secret", key: "invoice" },
  ]);
  await tasks.redrive("failed");
  expect(await tasks.delete("secret")).toBe(true);
  expect(await tasks.get("secret")).toBeNull();
  expect((await tasks.stats()).tasks).toMatchObject({ completed: 0, dead: 0, waiting: 1 });
  expect(await tasks.create({ type: "print", idempotencyKey: "invoice" })).toMatchObject({ isNew: true });
  await tasks.work({ mail: ({ input }) => input });
  expect(await tasks.result("failed")).toBe(7);
});

it("lists evicted tasks, those in memory and those in the backlog in the order of their creation", async () => {
  const { tasks } = await startWith([
    { id: "forgotten", ageMs: 2 * HOUR_MS },
    { id: "b", state: "dead" },
    { id: "a", ageMs: 5_000 },
  ]);
  for (const id of ["c", "d", "e"]) await tasks.create({ type: "mail", id });
  // The type has room in memory, unlike the task before it.
  const createdMs = Date.now();
  await expect.poll(() => Date.now()).toBeGreaterThan(createdMs);
  await tasks.create({ type: "print", id: "f" });
  const list = async (options: object): Promise<string> => (await tasks.list(options)).map(({ id }) => id).join("");
  expect(await list({})).toBe("abcdef");
  expect(await list({ order: "newest", offset: 1, limit: 4 })).toBe("edcb");
  expect(await list({ state: "waiting", type: "mail" })).toBe("cde");
  await tasks.cancel("f");
  expect(await tasks.list({ state: "cancelled" })).toMatchObject([{ id: "f", type: "print" }]);
  expect(await tasks.list({ state: "dead" })).toMatchObject([{ id: "b", type: "mail", state: "dead" }]);
});

it("lists and redrives more evicted tasks than one read returns, and reports those that it skips", async () => {
  const input = new Uint8Array(60_000);
  const large = Array.from({ length: 40 }, (_, index): Evicted => ({ id: `t${index}`, state: "cancelled", input }));
  const step: Evicted = { id: "run.abcdefghijkl", type: "step:send", state: "cancelled", ageMs: 5_000 };
  const { tasks } = await startWith([step, ...large]);
  await tasks.create({ type: "mail", id: "cached" });
  await tasks.cancel("cached");
  const listed = await tasks.list({ state: "cancelled" });
  expect(listed.map(({ id }) => id)).toEqual([step.id, ...large.map(({ id }) => id), "cached"]);
  expect(listed[0]).toMatchObject({ isAwaited: false });
  expect(await tasks.redriveMany({ state: "cancelled" })).toEqual({ count: 41, skipped: 1, reasons: { GIVEN_UP: 1 } });
  expect((await tasks.stats()).tasks).toMatchObject({ waiting: 41, cancelled: 1 });
});

it("finds the dead task that needs an operator behind one that its actor has handled", async () => {
  const charge = task("charge", operation<void, void>(), { retry: { maxAttempts: 1 } });
  const states = { charging: { invoke: { src: fromTask(charge), onError: "declined" } }, declined: {} };
  const order = actorKind("order", createMachine({ initial: "charging", states }));
  const tasks = charge.handler(() => Promise.reject(new Error("declined")));
  const { logger } = recorder();
  await using app = await startApp({ name: "shop", storage, schema: "handled", actors: [order], tasks, logger });
  await app.actors.of(order).create("o");
  await app.actors.of(order).until("o", "declined");
  const { result } = await app.tasks.create({ id: "own", type: "charge", retry: { maxAttempts: 1 } });
  await expect(result).rejects.toThrow("declined");
  await expect.poll(() => unhandledTasks(app.node, 1)).toMatchObject([{ id: "own" }]);
});
