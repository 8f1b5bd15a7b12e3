/** A task backlog with its log: one release writes them, and another one runs their tasks. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Client } from "pg";
import { restoreBacklog, verifyTaskFiles, withBacklog } from "../../../src/cli/backup/backlog-file.js";
import type { Tasks } from "../../../src/services.js";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import type { StoredFormat } from "./stored-formats.js";

const IDS = ["t1", "t2", "t3", "t4", "t5", "nul \0, 😀"];
const CENTURY_MS = 99 * 365 * 86_400_000;
const SCHEMA = "fractal_tree";

export async function withQueue(api: Release, connectionString: string, job: (tasks: Tasks) => Promise<unknown>) {
  await using log = api.postgresLog({ connectionString });
  await using backlog = api.postgresBacklog({ connectionString, windowSize: 1, keysMax: 2 });
  await using root = api.createNode({
    path: "shop",
    transport: api.memoryTransport(),
    ...api.hosting(log, { backlog }),
  });
  await root.start();
  await job(api.tasks(root, { backlog }));
}

/** Leaves tasks in lanes, in an overflow, among the delayed ones, and in the inbox. */
async function write(api: Release, connectionString: string): Promise<void> {
  const transaction = new Client({ connectionString });
  await transaction.connect();
  await transaction.query("begin");
  await withQueue(api, connectionString, async (tasks) => {
    for (const id of IDS)
      await tasks.create({ type: "mail", id, input: { id }, idempotencyKey: `key ${id}`, limit: { key: id, max: 1 } });
    for (const id of ["d1", "d2"]) await tasks.create({ type: "mail", id, delayMs: CENTURY_MS });
    await tasks.create({ type: "mail", id: "joined", input: { id: "joined" }, transaction });
    assert.equal((await tasks.stats()).backlog, 5);
  });
  await transaction.query("commit");
  await transaction.end();
}

async function finish(tasks: Tasks): Promise<void> {
  assert.equal((await tasks.create({ type: "mail", idempotencyKey: "key t5" })).id, "t5");
  await tasks.work({ mail: ({ input }) => input });
  for (const id of [...IDS, "joined"]) assert.deepEqual(await tasks.result(id), { id });
  assert.equal((await tasks.explain("d2")).state, "delayed");
  assert.equal((await tasks.stats()).tasks.completed, IDS.length + 1);
}

/** Leaves `shop.backup` with its task files in the folder, and the dump of an empty database. */
export async function writeBackup(api: Release, folder: string, fill: typeof write): Promise<void> {
  const file = join(folder, "shop.backup");
  await writeDump(folder, async (connectionString) => {
    await fill(api, connectionString);
    await using log = api.postgresLog({ connectionString });
    const storage = { connectionString, schema: SCHEMA };
    await withBacklog(storage, { log: "shop", file }, () => api.backupLog("shop", { log, file }));
  });
  await writeDump(folder, async () => {});
}

/** Restores what `writeBackup` has left into a new database, and returns its connection string. */
export async function restoreBackup(api: Release, folder: string): Promise<string> {
  const [file, connectionString] = [join(folder, "shop.backup"), await loadDump(folder)];
  await restoreBacklog({ connectionString, schema: SCHEMA }, file, await api.verifyBackup(file), "shop");
  await using log = api.postgresLog({ connectionString });
  await api.restoreLog(file, { log });
  return connectionString;
}

/** The keys name the archives in frozen-backlog. */
export const BACKLOG_FORMATS: Readonly<Record<string, StoredFormat>> = {
  postgres: {
    write: (api, folder) => writeDump(folder, (connectionString) => write(api, connectionString)),
    check: async (api, folder) => withQueue(api, await loadDump(folder), finish),
  },
  backup: {
    write: (api, folder) => writeBackup(api, folder, write),
    check: async (api, folder) => {
      const file = join(folder, "shop.backup");
      assert.equal((await verifyTaskFiles(file, await api.verifyBackup(file))).backlog?.tasks, 6);
      await withQueue(api, await restoreBackup(api, folder), finish);
    },
  },
};
