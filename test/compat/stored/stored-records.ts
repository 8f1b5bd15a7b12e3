/** The records of ended tasks, and a row of `create_task` in the inbox: one release writes them, and another one reads them. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { verifyTaskFiles } from "../../../src/cli/backup/backlog-file.js";
import type { Tasks } from "../../../src/services.js";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { restoreBackup, withQueue, writeBackup } from "./stored-backlog.js";
import type { StoredFormat } from "./stored-formats.js";

/** More ended tasks than a root keeps in memory, so that the earlier ones exist only as records. */
const FLOOD = 2_100;

async function endTasks(tasks: Tasks): Promise<void> {
  await using worker = await tasks.work({}, { types: ["mail"] });
  await tasks.create({ type: "mail", id: "sent", input: { to: "Ann" }, idempotencyKey: "key" });
  await (await worker.claim("sent"))?.complete({ pages: 2 });
  await tasks.create({ type: "mail", id: "failed", input: { to: "Bob" }, retry: { maxAttempts: 1 } });
  await (await worker.claim("failed"))?.fail(new Error("no paper"));
  await Promise.all(Array.from({ length: FLOOD }, (_, index) => tasks.create({ type: "spam", id: `${index}` })));
  await tasks.cancelMany({ type: "spam" });
  assert.equal((await tasks.list({ limit: 2 * FLOOD })).length, FLOOD + 2);
}

async function write(api: Release, connectionString: string): Promise<void> {
  await withQueue(api, connectionString, endTasks);
  await queryOnce(
    { connectionString },
    `select fractal_tree.create_task('mail', '{"to": "Cyd"}', '{"id": "from SQL", "priority": 3}')`,
  );
}

async function finish(api: Release, connectionString: string): Promise<void> {
  const view = "select id, state, input, result from fractal_tree.tasks where type = 'mail' order by id";
  assert.deepEqual(await queryOnce({ connectionString }, view), [
    { id: "failed", state: "dead", input: { to: "Bob" }, result: null },
    { id: "from SQL", state: "waiting", input: { to: "Cyd" }, result: null },
    { id: "sent", state: "completed", input: { to: "Ann" }, result: { pages: 2 } },
  ]);
  await withQueue(api, connectionString, async (tasks) => {
    assert.deepEqual(await tasks.result("sent"), { pages: 2 });
    assert.equal((await tasks.create({ type: "mail", idempotencyKey: "key" })).id, "sent");
    assert.equal((await tasks.explain("failed")).failures[0]?.message, "no paper");
    assert.equal((await tasks.explain("from SQL")).priority, 3);
    await tasks.redrive("failed");
    await tasks.work({ mail: ({ input }) => input });
    assert.deepEqual([await tasks.result("failed"), await tasks.result("from SQL")], [{ to: "Bob" }, { to: "Cyd" }]);
    const { completed, cancelled } = (await tasks.stats()).tasks;
    assert.deepEqual([completed, cancelled], [3, FLOOD]);
  });
}

/** Proves that the sample's log does not have the tasks that `finish` reads. */
async function assertOnlyInRecords(api: Release, connectionString: string): Promise<void> {
  await queryOnce({ connectionString }, "delete from fractal_tree.task_records");
  await withQueue(api, connectionString, async (tasks) => {
    assert.deepEqual([await tasks.get("sent"), await tasks.get("failed")], [null, null]);
  });
}

/** The keys name the archives in frozen-records. */
export const RECORD_FORMATS: Readonly<Record<string, StoredFormat>> = {
  postgres: {
    write: (api, folder) => writeDump(folder, (connectionString) => write(api, connectionString)),
    check: async (api, folder) => {
      await finish(api, await loadDump(folder));
      await assertOnlyInRecords(api, await loadDump(folder));
    },
  },
  backup: {
    write: (api, folder) => writeBackup(api, folder, write),
    check: async (api, folder) => {
      const file = join(folder, "shop.backup");
      assert.equal((await verifyTaskFiles(file, await api.verifyBackup(file))).ended?.tasks, FLOOD + 2);
      await finish(api, await restoreBackup(api, folder));
    },
  },
};
