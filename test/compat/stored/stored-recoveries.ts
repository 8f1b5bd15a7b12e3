/** Work that goes on after a fault: redriven tasks in the backlog, a task before its declaration, and a crashed folder. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { basename, join } from "node:path";
import type { App, AppOptions } from "../../../src/app.js";
import type { Tasks } from "../../../src/services.js";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import type { Release } from "../entry-points.js";
import { assertMatches, until, WAIT } from "../expectations.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { startShop } from "./stored-app.js";
import { withQueue } from "./stored-backlog.js";
import { dataFolder, type StoredFormat } from "./stored-formats.js";

const REDRIVEN = ["r1", "r2", "r3", "r4"];

function start(api: Release, storage: string, hosted: Partial<AppOptions> = {}): Promise<App> {
  return startShop(api, storage, { failoverMs: 600_000, ...hosted });
}

/** Also leaves a task that is still retried after three failures. */
async function leaveRedriven(tasks: Tasks): Promise<void> {
  const worker = await tasks.work({}, { types: ["mail", "fax"] });
  for (const id of REDRIVEN) {
    await tasks.create({ type: "mail", id, input: id, retry: { maxAttempts: 1 } });
    await (await worker.claim(id))?.fail(new Error("no paper"));
  }
  await tasks.create({ type: "fax", id: "retrying", retry: { maxAttempts: 9, initialDelayMs: 0 } });
  for (let left = 3; left > 0; left--) await (await worker.claim("retrying"))?.fail(new Error("busy"));
  for (const id of REDRIVEN) await tasks.redrive(id);
  assert.match((await tasks.explain("r4")).explanation, /in the backlog/);
}

async function finishRedriven(tasks: Tasks): Promise<void> {
  await tasks.work({ mail: ({ input, attempt }) => [input, attempt], fax: ({ attempt }) => attempt });
  for (const id of REDRIVEN) assert.deepEqual(await tasks.result(id, WAIT), [id, 1]);
  assert.equal(await tasks.result("retrying", WAIT), 4);
  assertMatches((await tasks.stats()).tasks, { completed: REDRIVEN.length + 1, dead: 0 });
}

async function leaveUndeclared(api: Release, connectionString: string): Promise<void> {
  await using app = await start(api, connectionString);
  await queryOnce({ connectionString }, `select fractal_tree.create_task('welcome', 'null', '{"id": "early"}')`);
  await until(async () => (await queryOnce({ connectionString }, "table fractal_tree.task_inbox")).length === 0);
  assertMatches(await app.tasks.explain("early"), { state: "waiting" });
}

async function finishUndeclared(api: Release, connectionString: string): Promise<void> {
  const welcome = api.task("welcome", api.operation<null, number>(), { retry: { maxAttempts: 7 } });
  await using app = await startShop(api, connectionString, {
    tasks: welcome.handler(({ attemptsMax }) => attemptsMax),
  });
  assert.equal(await app.tasks.result("early", WAIT), 7);
}

/** A copy of a folder whose application holds a task and a lock is what a crash leaves behind. */
async function crash(api: Release, folder: string, copy: string): Promise<void> {
  let finish: (() => void) | undefined;
  const long = () => new Promise<void>((resolve) => (finish = resolve));
  await using app = await start(api, `file:${folder}`, { tasks: { long } });
  await app.tasks.create({ type: "long", id: "long" });
  await until(async () => finish !== undefined);
  await using _ = await app.locks.acquire("report");
  cpSync(folder, copy, { recursive: true, filter: (file) => !basename(file).startsWith("lock-") });
  finish?.();
}

/** The keys name the archives in frozen-recoveries. */
export const RECOVERY_FORMATS: Readonly<Record<string, StoredFormat>> = {
  redriven: {
    write: (api, folder) => writeDump(folder, (database) => withQueue(api, database, leaveRedriven)),
    check: async (api, folder) => withQueue(api, await loadDump(folder), finishRedriven),
  },
  undeclared: {
    write: (api, folder) => writeDump(folder, (database) => leaveUndeclared(api, database)),
    check: async (api, folder) => finishUndeclared(api, await loadDump(folder)),
  },
  crashed: {
    write: async (api, folder) => {
      await using first = await dataFolder();
      await using second = await dataFolder();
      await crash(api, first.path, second.path);
      await crash(api, second.path, join(folder, "data"));
    },
    check: async (api, folder) => {
      await using app = await start(api, `file:${join(folder, "data")}`, { tasks: { long: () => "done" } });
      await using _ = await app.locks.acquire("report", WAIT);
      assert.equal(await app.tasks.result("long", WAIT), "done");
      assertMatches(await app.tasks.explain("long"), { interruptions: 2 });
    },
  },
};
