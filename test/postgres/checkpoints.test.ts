/** Checkpoints on every real storage, and what only PostgreSQL has: statements, privileges and the sweep's query. */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { Client, Pool } from "pg";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { type App, type AppOptions, snooze, startApp, type TaskContext } from "../../src/app.js";
import { wholeStore } from "../../src/coordination/store/store.js";
import { Database } from "../../src/base/postgres/database.js";
import { createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting, tasks } from "../../src/services.js";
import { postgresBacklog } from "../../src/tasks/backlog/postgres-backlog.js";
import { PostgresCheckpoints } from "../../src/tasks/backlog/postgres-checkpoints.js";
import { BACKLOG_LEDGER } from "../../src/tasks/backlog/postgres-schema.js";
import { dataFolder } from "../compat/stored/stored-formats.js";
import { eventually } from "../support/eventually.js";
import { IS_WHOLE, sized } from "../support/sample.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { queryOnce } from "../support/servers/postgres-replica.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const postgres = await startPostgres(await findPostgres());
const nats = await startNatsServer({ jetstream: true });
const data = await dataFolder();
const { connectionString } = postgres;
afterAll(() => Promise.all([postgres, nats, data].map((each) => each[Symbol.asyncDispose]())));

const STORAGES = {
  folder: { storage: `file:${data.path}` },
  jetstream: { storage: "jetstream", nats: nats.url },
  postgres: { storage: connectionString, schema: "plain" },
  both: { storage: connectionString, schema: "with_nats", nats: nats.url },
};

/** More than one message of NATS holds. */
const LARGE_BYTES = sized({ sample: 1_200_000, whole: 4_000_000 });

function start(name: string, options: Partial<AppOptions> = { schema: name }): Promise<App> {
  return startApp({ name, storage: connectionString, logger: "silent", ...options });
}

async function claimNew(app: App, id: string) {
  const worker = await app.tasks.work({}, { types: ["manual"] });
  await app.tasks.create({ type: "manual", id });
  return await worker.next();
}

/** The longest name, in characters that take three bytes each and do not compress. */
function longName(): string {
  return Array.from({ length: 512 }, () =>
    String.fromCodePoint(0x4e00 + (randomBytes(2).readUInt16BE() % 20_000)),
  ).join("");
}

it("a burst of checkpoints does not hold up another task's", async () => {
  await using app = await start("burst");
  await using busy = await claimNew(app, "busy");
  await using other = await claimNew(app, "other");
  await Promise.all([busy, other].map(({ checkpoint }) => checkpoint("first", () => 0)));
  let stored = 0;
  const burst = Array.from({ length: 1_000 }, (_, row) => busy.checkpoint(`${row}`, () => row).then(() => stored++));
  await other.checkpoint("second", () => 0);
  expect(stored).toBeLessThan(900);
  await Promise.all(burst);
  expect((await app.tasks.explain("busy")).checkpoints).toHaveLength(1_001);
});

// With NATS beside it, PostgreSQL stores the checkpoints in the same way.
describe.for(Object.entries(STORAGES).filter(([name]) => IS_WHOLE || name !== "both"))("on %s", ([name, options]) => {
  async function countStored(app: App): Promise<number> {
    if ("schema" in options)
      return (await queryOnce(postgres, `select from ${options.schema}.task_checkpoints`)).length;
    return (await wholeStore(app.node).list("ft/checkpoints/")).entries.length;
  }

  it("a woken task gets its values back after a restart, and its completion removes them", async () => {
    const id = longName();
    const names = ["z\0\n", longName(), "a"] as const;
    const seen: unknown[] = [];
    const nothing = vi.fn<() => void>();
    const job = async ({ checkpoint }: TaskContext): Promise<void> => {
      const small = await checkpoint(names[0], () => ({ at: new Date(), count: 1n, bytes: randomBytes(4) }));
      const large = await checkpoint(names[1], () => randomBytes(LARGE_BYTES));
      const hash = createHash("sha1").update(large).digest("hex");
      seen.push([small, large.constructor, hash, await checkpoint(names[2], nothing)]);
      if (seen.length === 1) throw snooze(86_400_000);
    };
    await using first = await start(name, { ...options, tasks: { job } });
    await first.tasks.create({ type: "job", id });
    await eventually(async () => expect((await first.tasks.get(id))?.state).toBe("delayed"));
    await first.stop();
    await using app = await start(name, { ...options, tasks: { job } });
    expect((await app.tasks.explain(id)).checkpoints).toEqual(names);
    await Promise.all([app.tasks.wake(id), app.tasks.wake("unknown"), app.tasks.result(id)]);
    expect(seen[1]).toStrictEqual(seen[0]);
    expect(seen[1]).toContain(Buffer);
    expect(nothing).toHaveBeenCalledOnce();
    await eventually(async () => expect(await countStored(app)).toBe(0));
  });

  it("parallel checkpoints finish beside a snooze, and resolve in the same order in every attempt", async () => {
    const orders: number[][] = [];
    const work = vi.fn<(page: number) => Uint8Array>((page) => new Uint8Array(page % 7 === 0 ? 60_000 : 1));
    const job = async ({ checkpoint }: TaskContext): Promise<void> => {
      const order: number[] = [];
      const isFirst = orders.push(order) === 1;
      const pages = Array.from({ length: 100 }, (_, page) => page);
      await Promise.all(pages.map((page) => checkpoint(`${page}`, () => work(page)).then(() => order.push(page))));
      const approval = checkpoint("approval", () => (isFirst ? Promise.reject(snooze(0)) : null));
      await Promise.all([approval, checkpoint("mail", () => app.store.get("address").then(() => work(1)))]);
    };
    await using app: App = await start(name, { ...options, tasks: { job } });
    await app.tasks.create({ type: "job", id: "parallel" });
    await app.tasks.result("parallel");
    expect(orders[1]).toEqual(orders[0]);
    expect(work).toHaveBeenCalledTimes(101);
    await eventually(async () => expect(await countStored(app)).toBe(0));
  });

  it("delete and resolve remove them at once", async () => {
    await using app = await start(name, options);
    for (const end of ["delete", "resolve"] as const) {
      await using claim = await claimNew(app, end);
      await claim.checkpoint("a", () => 1);
      if (end === "delete") await app.tasks.cancel(end);
      expect(await countStored(app)).toBeGreaterThan(0);
      await app.tasks[end](end);
      expect(await countStored(app)).toBe(0);
    }
  });
});

it("reads once an attempt, writes with one statement, and sends none for other tasks", async () => {
  await using app = await start("counted");
  const query = vi.spyOn(Client.prototype, "query");
  onTestFinished(() => query.mockRestore());
  const count = (): number =>
    query.mock.calls.filter(([sql]) => JSON.stringify(sql).includes("task_checkpoints")).length;
  await (await claimNew(app, "plain")).complete();
  expect(count()).toBe(0);
  await using claim = await claimNew(app, "long");
  for (let page = 0; page < 10; page += 1) await claim.checkpoint(`${page}`, () => page);
  expect(count()).toBe(11);
});

it("gives an attempt the value that an earlier attempt has stored meanwhile", async () => {
  await using app = await start("raced");
  await using claim = await claimNew(app, "t");
  const insert = `insert into raced.task_checkpoints values ('t', ${claim.createdAtMs}, sha256('a'), 'a', now(), '\\x07')`;
  expect(await claim.checkpoint("a", () => queryOnce(postgres, insert).then(() => 8))).toBe(7);
});

it("rejects a worker without its root's backlog before the work runs, and still names and deletes for it", async () => {
  await using backlog = postgresBacklog({ connectionString, schema: "parts" });
  const transport = memoryTransport();
  await using root = createNode({ path: "shop", transport, ...hosting(memoryLog(), { backlog }) });
  await using bare = createNode({ path: "shop.bare", transport });
  await root.start();
  await bare.start();
  const work = vi.fn<() => void>();
  await tasks(bare).create({ type: "job", id: "t" });
  const rejected = await (await tasks(bare).work({}, { types: ["job"] })).next();
  await expect(rejected.checkpoint("a", work)).rejects.toMatchObject({ code: "INVALID_OPTION", option: "backlog" });
  expect(work).not.toHaveBeenCalled();
  await rejected.release();
  const claim = await (await tasks(root, { backlog }).work({}, { types: ["job"] })).next();
  await claim.checkpoint("a", work);
  expect((await tasks(bare).explain("t")).checkpoints).toEqual(["a"]);
  await tasks(bare).cancel("t");
  await claim.release();
  await tasks(bare).delete("t");
  expect(await queryOnce(postgres, "select from parts.task_checkpoints")).toEqual([]);
});

it("lists for the sweep, page by page, the owners whose task is completed or gone", async () => {
  await using app = await start("swept");
  await (await claimNew(app, "completed")).complete();
  await (await claimNew(app, "dead")).fail("no", { isFinal: true });
  await app.stop();
  await queryOnce(
    postgres,
    `insert into swept.task_checkpoints select id, created_ms, name, name, now(), '' from unnest('{a,b}'::bytea[]) name,
       (select id, created_ms from swept.task_records union select 'dead', generate_series(1, 600)) owners`,
  );
  const database = new Database({ connectionString, schema: "swept" }, BACKLOG_LEDGER, 0);
  onTestFinished(() => database.close());
  const storage = new PostgresCheckpoints(database);
  const first = await storage.owners(null);
  const second = await storage.owners(first.next);
  expect([first.owners[0]?.id, first.owners.length + second.owners.length]).toEqual(["completed", 601]);
  expect(await storage.owners(second.next)).toEqual({ owners: [], next: null });
});

it("the migration gives roles the privileges that they have on the tasks' records", async () => {
  const pool = new Pool({ connectionString });
  onTestFinished(() => pool.end());
  const database = new Database({ pool, schema: "granted" }, BACKLOG_LEDGER, 0);
  await database.migrate({ table: BACKLOG_LEDGER.table, migrations: BACKLOG_LEDGER.migrations.slice(0, 4) });
  await pool.query(`create role "Shop"; create role web; grant insert on granted.task_inbox to web;
    grant select, insert, update, delete on all tables in schema granted to "Shop"`);
  await database.migrate();
  const { rows } = await pool.query(`select grantee, count(*)::integer from information_schema.table_privileges
    where table_name = 'task_checkpoints' and grantee <> current_user group by grantee`);
  expect(rows).toEqual([{ grantee: "Shop", count: 4 }]);
});

it("stores a value through an outage that outlasts the lease", async () => {
  let calls = 0;
  let restarted: Promise<void> | undefined;
  const job = ({ checkpoint, signal }: TaskContext) =>
    checkpoint("paid", async () => {
      calls += 1;
      if (calls === 1) await postgres.crash();
      restarted ??= once(signal, "abort").then(() => postgres.restart(0));
      return calls;
    });
  await using app = await start("outage", { schema: "outage", failoverMs: 3_000, tasks: { job } });
  await app.tasks.create({ type: "job", id: "t" });
  expect([await app.tasks.result("t"), calls]).toEqual([1, 1]);
  await restarted;
});
