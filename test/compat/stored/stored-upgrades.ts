/**
 * Data in shapes that today's code reads, but does not write. The release that names the sample's folder in
 * frozen-upgrades has written it, and each check says what the sample holds.
 */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Log } from "../../../src/index.js";
import type { Tasks } from "../../../src/services.js";
import type { Executors } from "../../../src/workflows.js";
import { get } from "../../log/raft/kit.js";
import type { Release } from "../entry-points.js";
import { assertMatches, until, WAIT } from "../expectations.js";
import { inAppDatabase, inAppFolder, startShop } from "./stored-app.js";
import { relocated, type StoredSample } from "./stored-formats.js";

const MAIL = { type: "mail", rateLimit: { max: 1, perMs: 100 }, limit: { key: "all", max: 20 } };

async function withTasks(api: Release, storage: string, job: (tasks: Tasks) => Promise<void>): Promise<void> {
  await using app = await startShop(api, storage, {});
  await job(app.tasks);
}

/** The tasks `a`, `b`, `cancelled` and `c` wait for their `rateLimit`, in the table `throttled KEY`. */
async function startThrottledInOrder(api: Release, storage: string): Promise<void> {
  await withTasks(api, storage, async (tasks) => {
    for (const id of ["d", "e"]) await tasks.create({ ...MAIL, id });
    await tasks.create({ ...MAIL, id: "urgent", priority: 9 });
    await tasks.cancel("cancelled");
    assert.match((await tasks.explain("b")).explanation, /5 tasks wait for it/);
  });
  await withTasks(api, storage, async (tasks) => {
    const starts: string[] = [];
    await tasks.work({ mail: ({ id }) => void starts.push(id) });
    await tasks.result("e", WAIT);
    assert.deepEqual(starts, ["a", "urgent", "b", "c", "d", "e"]);
  });
}

/** The group `stored` does not say whether `retriesMax` was given, so that option bounds its snoozes. */
async function boundSnoozes(api: Release, storage: string): Promise<void> {
  await using app = await startShop(api, storage, {});
  const [groups, streams] = [api.workstreams(app.node), [{ id: "poll" }]];
  await groups.work({ poll: () => Promise.reject(api.snooze(1)) });
  await assert.rejects(
    (await groups.open("stored", { streams })).converge(),
    /0\.5\.0 or earlier has opened the group/,
  );
  await assert.rejects((await groups.open("bounded", { streams, retriesMax: 1 })).converge(), /retriesMax is set/);
}

/** The merge of the group `g` has failed because its target was edited. Only the failure's message says so. */
async function retryFailedMerge(api: Release, folder: string, writtenIn: string): Promise<void> {
  await using stored = api.raftLog({ dir: join(folder, "raft") });
  const hosted = api.hosting(relocated(stored, writtenIn, folder));
  await using root = api.createNode({ path: "shop", transport: api.memoryTransport(), ...hosted });
  await root.start();
  const target = join(folder, "target");
  await api.workstreams(root).work({ edit: () => assert.fail("the stream has run already") });
  const group = await api.workstreams(root).open("g", { target, streams: [{ id: "edit" }] });
  await writeFile(join(target, "x"), "old");
  await group.retryMerge();
  await group.converge();
  assert.equal(await readFile(join(target, "x"), "utf8"), "new");
}

/** The step `pay` of the run `order` has lost its connection. The store's key `key` has that attempt's idempotency key. */
async function rerunLostStep(api: Release, storage: string): Promise<void> {
  const executors: Executors = { pay: ({ idempotencyKey }) => idempotencyKey };
  await using app = await startShop(api, storage, { workflows: { executors } });
  await app.workflows.rerun("order");
  assert.equal((await app.workflows.result("order", WAIT)).output["pay"], (await app.store.get("key"))?.value);
}

/** The child of the run `order` has failed after its step `voucher`. The store's key `key` has that step's key. */
async function rerunHalfPaid(api: Release, storage: string): Promise<void> {
  const keys: unknown[] = [];
  const executors: Executors = {
    echo: () => null,
    voucher: ({ idempotencyKey }) => void keys.push(idempotencyKey),
    card: () => null,
  };
  await using app = await startShop(api, storage, { workflows: { executors } });
  await app.workflows.rerun("order", { keepKeys: true });
  await app.workflows.result("order", WAIT);
  assert.equal(new Set([(await app.store.get("key"))?.value, ...keys]).size, 1);
}

/** The run `begun` has a child that waits for an executor, and `queued` has not begun. None has a rank or an ancestry. */
async function finishUnranked(api: Release, storage: string): Promise<void> {
  const executors = { a: () => 1, b: () => 2 };
  await using app = await startShop(api, storage, { workflows: { executors, runsMax: 1 } });
  for (const id of ["begun", "queued"]) assertMatches(await app.workflows.result(id, WAIT), { output: { b: 2 } });
}

/** The runs `plain` and `mapped` have failed and were undone. Each has a placeholder for its ended wait `approve`. */
async function rerunEndedWaits(api: Release, storage: string): Promise<void> {
  await using app = await startShop(api, storage, { workflows: { executors: { ok: () => {}, flaky: () => {} } } });
  for (const id of ["plain", "mapped"]) {
    await app.workflows.rerun(id);
    await until(async () => (await app.workflows.list({ ids: [id], waitsFor: "signal:approval" })).length === 1);
    await app.workflows.signal(id, "approval");
    assertMatches(await app.workflows.result(id, WAIT), { steps: { ship: { status: "completed" } } });
  }
}

/** Returns the value that the Raft samples have in their log `x`. */
export async function valueIn(api: Release, log: Log): Promise<unknown> {
  await using election = api.elect("x", { log });
  const { value: term } = await election.next();
  return await get(term ?? assert.fail("the election has ended"));
}

/** The folder `main` is that of a cluster with one member, which has no id. */
async function recoverRaftFolder(api: Release, folder: string): Promise<void> {
  const dir = join(folder, "main");
  const { cluster } = await api.recoverRaftCluster(dir);
  await using log = api.raftLog({ dir, member: "main", members: ["main"], cluster, transport: api.memoryTransport() });
  assert.equal(await valueIn(api, log), "saved");
}

/** The members `main` and `b` have no histories. `b` knows `main` by its disk, which must not end a restored `main`. */
async function restoreBesideStaleMember(api: Release, folder: string): Promise<void> {
  const [file, dir] = [join(folder, "x.backup"), join(folder, "restored")];
  await api.backupRaftLog("x", { dir: join(folder, "main"), file });
  await api.restoreRaftFolder(file, { dir });
  const warnings: string[] = [];
  const onWarning = ({ message }: Error): void => void warnings.push(message);
  const shared = { members: ["main"], transport: api.memoryTransport(), onWarning };
  await using stale = api.raftLog({ ...shared, member: "b", dir: join(folder, "b") });
  await using main = api.raftLog({ ...shared, member: "main", dir });
  await until(async () => warnings.join().includes("rejects b, whose data"));
  assert.equal(await valueIn(api, main), "saved");
  assertMatches(await stale.status(), { leader: null });
}

/** The keys name the archives in frozen-upgrades. */
export const UPGRADE_SAMPLES: Readonly<Record<string, StoredSample>> = {
  "throttled-tasks": inAppFolder(startThrottledInOrder),
  "snoozing-stream": inAppFolder(boundSnoozes),
  "failed-merge": { check: retryFailedMerge },
  "lost-step": inAppFolder(rerunLostStep),
  "half-paid-folder": inAppFolder(rerunHalfPaid),
  "half-paid-postgres": inAppDatabase(rerunHalfPaid),
  "unranked-runs-folder": inAppFolder(finishUnranked),
  "unranked-runs-postgres": inAppDatabase(finishUnranked),
  "ended-waits-folder": inAppFolder(rerunEndedWaits),
  "ended-waits-postgres": inAppDatabase(rerunEndedWaits),
  "raft-folder": { check: recoverRaftFolder },
  "raft-members": { check: restoreBesideStaleMember },
};
