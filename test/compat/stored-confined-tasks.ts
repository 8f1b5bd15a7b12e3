/** The queue's table `confined`, by which a confined child's quota counts its tasks in the backlog. */
import assert from "node:assert/strict";
import type { Tasks } from "../../src/services.js";
import type { Release } from "./entry-points.js";
import { loadDump, writeDump } from "./postgres-dumps.js";
import type { StoredFormat } from "./stored-formats.js";

const IDS = ["own/1", "own/2", "own/3", "own/4"];
const GRANT = { owns: ["own/*"], creates: ["sale"], itemsMax: IDS.length };

type Job = (ofChild: Tasks, ofRoot: Tasks) => Promise<void>;

async function withChild(api: Release, connectionString: string, job: Job): Promise<void> {
  await using log = api.postgresLog({ connectionString });
  await using backlog = api.postgresBacklog({ connectionString, windowSize: 1 });
  const shared = { transport: api.memoryTransport(), logger: "silent" } as const;
  await using root = api.createNode({ path: "hq", ...shared, confine: () => GRANT, ...api.hosting(log, { backlog }) });
  await root.start();
  await using child = api.createNode({ path: "hq.shop", ...shared });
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
