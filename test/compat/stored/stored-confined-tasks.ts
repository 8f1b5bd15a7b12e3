/** The queue's table `confined`, by which a confined child's quota counts its tasks in the backlog. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Tasks } from "../../../src/services.js";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { writeBackup } from "./stored-backlog.js";
import type { StoredFormat, StoredSample } from "./stored-formats.js";

const IDS = ["own/1", "own/2", "own/3", "own/4"];
const GRANT = { owns: ["own/*"], creates: ["sale"], itemsMax: IDS.length };

type Job = (ofChild: Tasks, ofRoot: Tasks) => Promise<void>;

async function withChild(api: Release, connectionString: string, job: Job, path = "hq"): Promise<void> {
  await using log = api.postgresLog({ connectionString });
  await using backlog = api.postgresBacklog({ connectionString, windowSize: 1 });
  const shared = { transport: api.memoryTransport(), logger: "silent" } as const;
  await using root = api.createNode({ path, ...shared, confine: () => GRANT, ...api.hosting(log, { backlog }) });
  await root.start();
  await using child = api.createNode({ path: `${path}.shop`, ...shared });
  await child.start();
  await job(api.tasks(child), api.tasks(root, { backlog }));
}

async function write(ofChild: Tasks, ofRoot: Tasks): Promise<void> {
  for (const id of IDS) await ofChild.create({ type: "sale", id, input: id });
  assert.equal((await ofRoot.stats()).backlog, IDS.length - 1);
}

async function check(ofChild: Tasks, ofRoot: Tasks): Promise<void> {
  await assert.rejects(ofChild.create({ type: "sale" }), { reason: "QUOTA_EXCEEDED" });
  await ofRoot.work({ sale: ({ input }) => input });
  for (const id of IDS) assert.equal(await ofRoot.result(id), id);
  assert.equal(await (await ofChild.create({ type: "sale", input: "next" })).result, "next");
}

/** The keys name the archives in frozen-confined-tasks. */
export const CONFINED_TASK_FORMATS: Readonly<Record<string, StoredFormat>> = {
  postgres: {
    write: (api, folder) => writeDump(folder, (connectionString) => withChild(api, connectionString, write)),
    check: async (api, folder) => withChild(api, await loadDump(folder), check),
  },
};

/** The root whose log `writeBackup` saves. */
const SAVED_ROOT = "shop";

const CLI = fileURLToPath(new URL("../../../dist/src/cli/main.js", import.meta.url));

/** Returns the restored database. It uses the command, because `restoreLog` alone does not carry the quotas over. */
async function restore(folder: string): Promise<string> {
  const database = await loadDump(folder);
  await promisify(execFile)(process.execPath, [CLI, "restore", join(folder, "shop.backup"), "--storage", database]);
  return database;
}

export const confinedBackup: StoredFormat = {
  write: (api, folder) => writeBackup(api, folder, (_, database) => withChild(api, database, write, SAVED_ROOT)),
  check: async (api, folder) => withChild(api, await restore(folder), check, SAVED_ROOT),
};

/** A release without quotas has ended the child's tasks, and left their rows. Other tasks of the type wait in the backlog. */
async function fillFreedQuota(ofChild: Tasks): Promise<void> {
  for (const id of IDS) assert.equal((await ofChild.create({ type: "sale", id: `${id} again` })).isNew, true);
  await assert.rejects(ofChild.create({ type: "sale" }), { reason: "QUOTA_EXCEEDED" });
}

/** The keys name archives in frozen-rollbacks. */
export const FREED_QUOTA_SAMPLES: Readonly<Record<string, StoredSample>> = {
  "freed-quota": { check: async (api, folder) => withChild(api, await loadDump(folder), fillFreedQuota, SAVED_ROOT) },
  "freed-quota-backup": {
    check: async (api, folder) => withChild(api, await restore(folder), fillFreedQuota, SAVED_ROOT),
  },
};
