/**
 * The folders of head office and of a site, after one end has run a release without links and both were killed.
 *
 * Before the rollback, the link's three slots held the copies of `completed`, `running` and `also running`, and the
 * original `waiting` had no slot. Those three handlers have returned since, and their copies are not all released.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { TaskContext, Tasks } from "../../../src/services.js";
import type { Release } from "../entry-points.js";
import { until, WAIT } from "../expectations.js";
import { startShop } from "./stored-app.js";
import type { StoredSample } from "./stored-formats.js";

type Direction = "up" | "down";

interface Queues {
  /** Has the originals. Each id is also the task's input. */
  readonly from: Tasks;
  /** Has the copies. */
  readonly to: Tasks;
  readonly type: string;
  /** The inputs of the handlers that have run since the folders were opened. */
  readonly runs: readonly unknown[];
}

/** Ended copies are forgotten at once, so a copy that has lost its hold would be made and run again. */
const FORGETFUL = { tasks: { endedMs: 1 } };

async function withLink(
  api: Release,
  folder: string,
  direction: Direction,
  job: (queues: Queues) => Promise<void>,
): Promise<void> {
  const isUp = direction === "up";
  await using log = api.raftLog({ dir: join(folder, "office") });
  const shared = { transport: api.memoryTransport(), logger: "silent" } as const;
  const hosted = api.hosting(log, { leaseMs: 5_000, ...(isUp && FORGETFUL) });
  await using root = api.createNode({ path: "hq", ...shared, ...hosted });
  await root.start();
  const parts = { services: isUp ? {} : FORGETFUL };
  await using app = await startShop(api, `file:${join(folder, "site")}`, { parts });
  await using site = api.createNode({ path: "hq.s1", ...shared, autonomous: true });
  await site.start();
  await using _ = api.linkTasks(app, site, { up: ["sale"], down: ["refund"], slots: 3 });

  const office = api.tasks(root);
  const ends = isUp ? { from: app.tasks, to: office, type: "sale" } : { from: office, to: app.tasks, type: "refund" };
  const runs: unknown[] = [];
  const handle = ({ input }: TaskContext): string => {
    runs.push(input);
    return `${String(input)} is done`;
  };
  await ends.to.work({ [ends.type]: handle });
  await job({ ...ends, runs });
}

/** Waits for the originals' results, and until all copies are released. */
async function finish({ from, to, type }: Queues, ids: readonly string[]): Promise<void> {
  for (const id of ids) assert.equal(await from.result(id, WAIT), `${id} is done`);
  await until(async () => (await to.list({ type })).length === 0);
}

/** The release has also created the original `created meanwhile`. */
async function finishEachOnce(queues: Queues): Promise<void> {
  await finish(queues, ["completed", "running", "also running", "waiting", "created meanwhile"]);
  assert.deepEqual(queues.runs.map(String).toSorted(), ["created meanwhile", "waiting"]);
  assert.deepEqual(await queues.from.list({ type: "ft.completedLate" }), []);
}

/** The release has cancelled the original `completed`. */
async function recordLateCompletion(queues: Queues): Promise<void> {
  await finish(queues, ["running", "also running", "waiting"]);
  assert.deepEqual(queues.runs, ["waiting"]);
  assert.equal((await queues.from.explain("completed")).state, "cancelled");
  assert.equal((await queues.from.list({ type: "ft.completedLate" })).length, 1);
}

function sampleOf(direction: Direction, check: (queues: Queues) => Promise<void>): StoredSample {
  return { check: (api, folder) => withLink(api, folder, direction, check) };
}

/** The keys name archives in frozen-rollbacks: the tasks' direction, and the end that was rolled back. */
export const LINK_ROLLBACK_SAMPLES: Readonly<Record<string, StoredSample>> = {
  "links-up-office": sampleOf("up", finishEachOnce),
  "links-up-site": sampleOf("up", finishEachOnce),
  "links-up-cancelled-at-site": sampleOf("up", recordLateCompletion),
  "links-down-office": sampleOf("down", finishEachOnce),
  "links-down-site": sampleOf("down", finishEachOnce),
  "links-down-cancelled-at-office": sampleOf("down", recordLateCompletion),
};
