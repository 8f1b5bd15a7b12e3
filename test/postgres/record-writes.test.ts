/** How the root writes and purges the table of records. */
import { Pool } from "pg";
import { beforeAll, expect, it } from "vitest";
import type { TaskRecord } from "../../machines/tasks/backlog/contract.js";
import { type App, startApp } from "../../src/app.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { postgresBacklog } from "../../src/postgres.js";
import { partsOf, type TableChange } from "../../src/tasks/backlog/table.js";
import { eventually } from "../support/eventually.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const NO_CHANGE: TableChange = { flushed: 0, rows: [], receipts: [], records: [], absent: [], deleted: [] };

let storage: string;
let admin: Pool;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  storage = postgres.connectionString;
  admin = new Pool({ connectionString: storage }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

function start(schema: string): Promise<App> {
  return startApp({ name: "shop", storage, schema });
}

async function statesIn(schema: string): Promise<Record<string, string>> {
  const { rows } = await admin.query<{ id: Buffer; state: string }>(`select id, state from ${schema}.task_records`);
  return Object.fromEntries(rows.map(({ id, state }) => [id.toString(), state]));
}

function recordOf(id: string, endedMs: number | null, result = ""): TableChange["records"][number] {
  const state = endedMs === null ? "waiting" : "completed";
  const stand = [state, endedMs ?? 1, 1, null, null, null, null, 0, 0, null, 0] as const;
  const record: TaskRecord = {
    id,
    task: ["mail", null, null, "", 1, null],
    end: endedMs === null ? null : [stand, "", null, result],
    failures: [],
    type: "mail",
    key: null,
    needs: [],
    state,
    attempts: 0,
    createdMs: 1,
    dueMs: 1,
    startedMs: null,
    endedMs,
    bytes: 1,
    isPinned: false,
    isGivenUp: false,
  };
  return { record, number: 1 };
}

it("the trend counts the kept records exactly, and samples the waits of a burst evenly", async () => {
  await using backlog = postgresBacklog({ connectionString: storage, schema: "trend" });
  await backlog.migrate();
  const insert = (state: string, count: number, endedMs: string, waitMs: string) =>
    admin.query(`insert into trend.task_records (id, type, state, number, attempts, created_ms, due_ms, started_ms, ended_ms, task)
      select convert_to('${state} ${count} ' || n, 'UTF8'), '', '${state}', n, 0, 0, 0, ${waitMs}, ${endedMs}, ''
      from generate_series(1, ${count}) n`);
  await insert("completed", 7, "n", "0");
  await insert("completed", 5_000, "1000000 + n", "n");
  await insert("dead", 3, "n", "0");
  const read = () => partsOf(backlog).table.readTrend?.({ deadMs: -1, otherMs: 7 }, 3_600_000);
  const first = await read();
  expect(first?.completed.values.filter(Boolean)).toEqual([5_000]);
  expect(first?.waits.values.filter(Boolean)).toEqual([expect.closeTo(2_500, -3)]);
  expect([first?.completed.fromMs, first?.dead.fromMs, first?.dead.values[0]]).toEqual([960_000, 0, 3]);
  await insert("completed", 2, "3600000 * n", "40");
  await insert("completed", 20_000, "2000000 + n", "n");
  const second = await read();
  expect(second?.completed.values.filter(Boolean)).toEqual([5_000, 20_000, 2]);
  expect(second?.waits.values.filter(Boolean)[1]).toBeCloseTo(10_000, -3);
});

it("a slow trend holds up neither tasks nor the other readings, however many dashboards ask for it", async () => {
  await using app = await start("slow");
  await app.tasks.work({ mail: () => "sent" });
  const { rows } = await admin.query<{ name: string }>(
    "select oid::regprocedure::text as name from pg_proc where pronamespace = 'slow'::regnamespace and proname ~ 'read_periods'",
  );
  await admin.query(`create or replace function ${rows[0]?.name} returns setof text language plpgsql as $$ begin
    perform pg_advisory_xact_lock_shared(78); return query select '{"count":0,"waitMs":null}' from unnest($2); end $$`);
  const countBlocked = async () =>
    (await admin.query("select from pg_locks where locktype = 'advisory' and objid = 78 and not granted")).rowCount;
  const dashboard = () => new Observer(app.node, { timeoutMs: PATIENCE_MS });
  const holder = await admin.connect();
  await holder.query("select pg_advisory_lock(78)");
  const trends = Promise.all(Array.from({ length: 12 }, () => dashboard().read("taskTrend", {})));
  try {
    await eventually(async () => expect(await countBlocked()).toBeGreaterThan(0));
    expect(await (await app.tasks.create({ type: "mail" })).result).toBe("sent");
    expect(await dashboard().read("attention", {})).toEqual([]);
    expect((await dashboard().read("board", {})).tasks.completed).toBe(1);
    expect(await countBlocked()).toBe(1);
  } finally {
    holder.release(true);
  }
  expect(await trends).toHaveLength(12);
});

it("a record follows its task until it is deleted", async () => {
  await using app = await start("follows");
  const created = await app.tasks.create({ type: "mail", id: "a", needs: { 'g"p\\u': true } });
  await app.tasks.create({ type: "other", id: "b" });
  await eventually(async () => expect(await statesIn("follows")).toEqual({ a: "waiting", b: "waiting" }));
  await app.tasks.work({ mail: () => "sent" }, { capabilities: ['g"p\\u'] });
  await created.result;
  await eventually(async () => expect(await statesIn("follows")).toEqual({ a: "completed", b: "waiting" }));
  const { rows } = await admin.query(
    "select needs, started_ms between created_ms and ended_ms as started from follows.task_records where id = 'a'",
  );
  expect(rows).toEqual([{ needs: [Buffer.from('g"p\\u')], started: true }]);
  await app.tasks.delete("a");
  await eventually(async () => expect(await statesIn("follows")).toEqual({ b: "waiting" }));
});

it("a new root writes the records that are missing, and deletes the unfinished ones whose tasks are gone", async () => {
  {
    await using first = await start("resync");
    await first.tasks.create({ type: "mail", id: "a" });
    await eventually(async () => expect(await statesIn("resync")).toEqual({ a: "waiting" }));
  }
  await admin.query("update resync.task_records set id = 'stale'");
  await using second = await start("resync");
  expect((await second.tasks.stats()).tasks.waiting).toBe(1);
  await eventually(async () => expect(await statesIn("resync")).toEqual({ a: "waiting" }));
});

it("the records of evicted tasks are purged when a shorter retention begins", async () => {
  {
    await using first = await start("shortened");
    await first.tasks.work({ mail: () => {} });
    const input = "x".repeat(60_000);
    const created = await Promise.all(Array.from({ length: 160 }, () => first.tasks.create({ type: "mail", input })));
    await Promise.all(created.map(({ result }) => result));
    expect((await first.tasks.stats()).tasks.completed).toBe(160);
  }
  expect(Object.keys(await statesIn("shortened"))).toHaveLength(160);
  const parts = { services: { tasks: { endedMs: 1 } } };
  await using second = await startApp({ name: "shop", storage, schema: "shortened", parts });
  await eventually(async () => expect(await statesIn("shortened")).toEqual({}));
  expect((await second.tasks.stats()).tasks.completed).toBe(0);
});

it("a write from an earlier position changes no record, and an absent task keeps its ended record", async () => {
  await using backlog = postgresBacklog({ connectionString: storage, schema: "fenced" });
  const { table } = partsOf(backlog);
  const former = await table.position("shop");
  await table.write(former, { ...NO_CHANGE, records: [recordOf("a", 5), recordOf("b", null)] });
  expect(await table.write(former, { ...NO_CHANGE, records: [recordOf("a", null)], deleted: ["b"] })).toBe(false);
  expect(await table.unfinishedIds()).toEqual(["b"]);
  await table.write(await table.position("shop"), { ...NO_CHANGE, absent: ["a", "b"] });
  expect(await statesIn("fenced")).toEqual({ a: "completed" });
});

it("a purge deletes the oldest records by time and by number, but not those in memory or with a fresh large result", async () => {
  await using backlog = postgresBacklog({ connectionString: storage, schema: "purged" });
  const { table } = partsOf(backlog);
  const former = await table.position("shop");
  const records = [1, 2, 3, 4, 6].map((endedMs) => recordOf(`t${endedMs}`, endedMs));
  await table.write(former, { ...NO_CHANGE, records: [...records, recordOf("large", 5, "x".repeat(2_000))] });
  const at = await table.position("shop");
  const purge = {
    states: ["completed"],
    fromMs: 0,
    untilMs: 3,
    nowMs: 9,
    countMax: 9,
    inMemory: ["t1"],
    limit: 1,
  } as const;
  expect(await table.purge(former, purge)).toBeNull();
  expect(await table.purge(at, purge)).toEqual({ count: 1, oldestMs: 3, isOverCount: false });
  expect(await table.purge(at, { ...purge, countMax: 2, limit: 9 })).toEqual({
    count: 2,
    oldestMs: 5,
    isOverCount: true,
  });
  expect(Object.keys(await statesIn("purged")).toSorted()).toEqual(["large", "t1", "t6"]);
});
