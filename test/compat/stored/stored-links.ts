/** The tables of `linkTasks` and a copy's term `link`, in a site's folder and in head office's log. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { TaskLink } from "../../../src/app.js";
import type { TaskContext, Tasks } from "../../../src/services.js";
import type { Release } from "../entry-points.js";
import { until, WAIT } from "../expectations.js";
import { SILENT, startShop } from "./stored-app.js";
import type { StoredFormat } from "./stored-formats.js";

interface Direction {
  readonly type: string;
  /** Has the originals. */
  readonly from: Tasks;
  /** Has the copies. */
  readonly to: Tasks;
  readonly needs: Readonly<Record<string, string>>;
  /** What a copy's handler gets as `site`. */
  readonly site: string | null;
}

/** `warnings` collects the fields of the warnings that the site logs. */
export type Job = (
  directions: readonly [up: Direction, down: Direction],
  link: () => TaskLink,
  warnings: readonly object[],
) => Promise<void>;

const SITE = "hq.s1";

export async function withBothEnds(api: Release, folder: string, job: Job, site = SITE): Promise<void> {
  await using log = api.raftLog({ dir: join(folder, "office") });
  const shared = { transport: api.memoryTransport(), logger: "silent" } as const;
  await using root = api.createNode({ path: "hq", ...shared, ...api.hosting(log) });
  await root.start();
  const warnings: object[] = [];
  const logger = { ...SILENT, warn: (fields: object) => void warnings.push(fields) };
  await using app = await startShop(api, `file:${join(folder, "site")}`, { logger });
  await using node = api.createNode({ path: site, ...shared, autonomous: true });
  await node.start();
  const [office, shop] = [api.tasks(root), api.tasks(app.node)];
  const up = { type: "sale", from: shop, to: office, needs: {}, site };
  const down = { type: "refund", from: office, to: shop, needs: { site }, site: null };
  await job([up, down], () => api.linkTasks(app, node, { up: [up.type], down: [down.type] }), warnings);
}

/** Leaves two waiting copies in each queue. The original of one was cancelled while the link was closed. */
const write: Job = async (directions, link) => {
  const linked = link();
  for (const { type, from, to, needs } of directions) {
    for (const id of ["wanted", "withdrawn"]) await from.create({ type, id, input: id, needs });
    await until(async () => (await to.list({ type })).length === 2);
  }
  await linked.close();
  for (const { from } of directions) {
    await until(async () => (await from.explain("wanted")).state === "waiting");
    await from.cancel("withdrawn");
  }
};

const check: Job = async (directions, link) => {
  for (const { from } of directions) {
    assert.equal(await from.cancel("wanted", { ifState: "waiting" }), "running");
    assert.match((await from.explain("wanted")).explanation, /waits for the link of hq\.s1/);
  }
  await using _ = link();
  for (const { type, from, to, site } of directions) {
    await until(async () => (await to.list({ type, state: "cancelled" })).length === 1);
    const runs: unknown[] = [];
    await to.work({ [type]: (task: TaskContext) => void runs.push([task.input, task.site]) });
    await from.result("wanted", WAIT);
    assert.deepEqual(runs, [["wanted", site]]);
  }
};

/** The keys name the archives in frozen-links. */
export const LINK_FORMATS: Readonly<Record<string, StoredFormat>> = {
  folders: {
    write: (api, folder) => withBothEnds(api, folder, write),
    check: (api, folder) => withBothEnds(api, folder, check),
  },
};
