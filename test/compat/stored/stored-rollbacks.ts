/**
 * Data that a rollback has left. 0.12.0 has written each sample, and then the release that names its folder in
 * frozen-rollbacks has worked on it without knowing all of it. Each check says what that release did.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { ActorsOf } from "../../../src/actors.js";
import type { Tasks } from "../../../src/services.js";
import type { Executors } from "../../../src/workflows.js";
import type { Release } from "../entry-points.js";
import { assertMatches, WAIT } from "../expectations.js";
import { loadDump } from "../postgres-dumps.js";
import { inAppDatabase, inAppFolder, startShop } from "./stored-app.js";
import { withQueue } from "./stored-backlog.js";
import { AS_PLAIN_BYTES, AS_WRITTEN, describeFiles, seenByActor, startArchive } from "./stored-buffers.js";
import { CHECKPOINT_MARK_FORMATS } from "./stored-checkpoints.js";
import { FREED_QUOTA_SAMPLES } from "./stored-confined-tasks.js";
import { CREATE_OPTION_FORMATS } from "./stored-create-option.js";
import type { StoredSample } from "./stored-formats.js";
import { HANDOFF_FORMATS } from "./stored-handoffs.js";
import { withOrders } from "./stored-history.js";
import { LINK_ROLLBACK_SAMPLES } from "./stored-link-rollbacks.js";
import { CREATION_FORMATS, TRANSACTION_FORMATS } from "./stored-transactions.js";
import { ROW } from "./stored-typed-values.js";
import { valueIn } from "./stored-upgrades.js";

type OrdersCheck = (orders: ActorsOf) => Promise<void>;

function ordersInFolder(check: OrdersCheck): StoredSample {
  return {
    async check(api, folder) {
      await using log = api.raftLog({ dir: join(folder, "raft") });
      await withOrders(api, api.logActors(log), check);
    },
  };
}

function ordersInDatabase(check: OrdersCheck): StoredSample {
  return inAppDatabase((api, connectionString) => withOrders(api, api.postgresActors({ connectionString }), check));
}

/** A release without histories has created `older`, sent `kept` an event, and deleted and created `replaced`. */
async function continueAfterGaps(orders: ActorsOf): Promise<void> {
  for (const [id, expected] of Object.entries({ older: [2], kept: [1, 3], replaced: [2] })) {
    await orders.send(id, { type: "note" });
    const revisions = (await orders.history(id)).map(({ revision }) => revision);
    assert.deepEqual(revisions, expected);
  }
}

/** A release without `isHandled` has written the first and the third step of `o-1`. */
async function continueUnmarked(orders: ActorsOf): Promise<void> {
  await orders.send("o-1", { type: "pay" });
  const marks = (await orders.history("o-1")).map(({ isHandled }) => isHandled);
  assert.deepEqual(marks, [undefined, false, undefined, true]);
}

/** A release that reads a `Buffer` as plain bytes has stepped the actor, finished the run, and run its step `scan` again. */
async function readPlainBytes(api: Release, storage: string): Promise<void> {
  await using app = await startArchive(api, storage);
  assert.deepEqual(await seenByActor(app), AS_PLAIN_BYTES);
  const records = (await app.workflows.history("scan")).flatMap(({ steps }) => steps);
  const scans = records.filter(({ id, status }) => id === "scan" && status === "completed");
  const results = scans.map(({ result }) => describeFiles(result));
  assert.deepEqual(results, [AS_WRITTEN, AS_PLAIN_BYTES]);
}

/** A release without typed values has finished the run `plain`. It has left `dated`, and the signal of `signalled`. */
async function finishDatedRuns(api: Release, storage: string): Promise<void> {
  const executors: Executors = { echo: ({ input }) => input };
  await using app = await startShop(api, storage, { workflows: { executors } });
  assert.deepEqual((await app.workflows.result("dated", WAIT)).output, { echo: ROW });
  assert.deepEqual((await app.workflows.result("signalled", WAIT)).output, { go: ROW });
  assert.deepEqual((await app.workflows.result("plain", WAIT)).output, { echo: ROW.data });
  assert.deepEqual((await app.workflows.run("literal", WAIT)).output, { echo: ROW });
}

/** A release without records has finished the tasks of the type `before`, and created those of the type `during`. */
async function finishUnrecorded(tasks: Tasks): Promise<void> {
  const runs: string[] = [];
  const handle = ({ id }: { readonly id: string }): string => {
    runs.push(id);
    return id;
  };
  await tasks.work({ before: handle, during: handle });
  const [before, during] = [
    ["before-a", "before-b", "before-c"],
    ["during-a", "during-b", "during-c"],
  ];
  for (const id of [...before, ...during]) assert.equal(await tasks.result(id, WAIT), id);
  assert.deepEqual(runs.toSorted(), during);
  assertMatches((await tasks.stats()).tasks, { completed: 6, waiting: 0, running: 0 });
}

/** A release without histories of disks has run the restored member `main`, and the member `c` that joined it. */
async function addRaftMember(api: Release, folder: string): Promise<void> {
  const shared = { members: ["main"], transport: api.memoryTransport(), onWarning: () => {} };
  await using _ = api.raftLog({ ...shared, member: "main", dir: join(folder, "main") });
  await using c = api.raftLog({ ...shared, member: "c", dir: join(folder, "c") });
  await using d = api.raftLog({ ...shared, member: "d", dir: join(folder, "d") });
  await c.add("d");
  assert.equal(await valueIn(api, d), "saved");
}

/** The keys name the archives in frozen-rollbacks. */
export const ROLLBACK_SAMPLES: Readonly<Record<string, StoredSample>> = {
  "history-gaps-folder": ordersInFolder(continueAfterGaps),
  "history-gaps-postgres": ordersInDatabase(continueAfterGaps),
  "unmarked-history-folder": ordersInFolder(continueUnmarked),
  "unmarked-history-postgres": ordersInDatabase(continueUnmarked),
  "buffers-folder": inAppFolder(readPlainBytes),
  "buffers-postgres": inAppDatabase(readPlainBytes),
  "dated-runs-folder": inAppFolder(finishDatedRuns),
  "dated-runs-postgres": inAppDatabase(finishDatedRuns),
  "unrecorded-tasks": { check: async (api, folder) => withQueue(api, await loadDump(folder), finishUnrecorded) },
  "raft-members": { check: addRaftMember },
  ...FREED_QUOTA_SAMPLES,
  ...LINK_ROLLBACK_SAMPLES,

  // The release has claimed the task, and has stored a checkpoint beside those with marks.
  "marked-values-folder": CHECKPOINT_MARK_FORMATS.folder,
  "marked-values-postgres": CHECKPOINT_MARK_FORMATS.postgres,
  // The release has hosted the actors beside the hand-offs, posts, creations or options that it does not know.
  "handoffs-folder": HANDOFF_FORMATS.raft,
  "handoffs-postgres": HANDOFF_FORMATS.postgres,
  "waiting-posts": TRANSACTION_FORMATS.postgres,
  "applied-posts": TRANSACTION_FORMATS.postgres,
  "waiting-creation": CREATION_FORMATS.postgres,
  "taken-creation": CREATION_FORMATS.postgres,
  "create-option": CREATE_OPTION_FORMATS.postgres,
};
