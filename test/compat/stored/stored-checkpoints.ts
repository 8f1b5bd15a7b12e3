/** A dead task with checkpoints, and a woken task that has not snoozed yet. */
import assert from "node:assert/strict";
import type { TaskContext, Tasks } from "../../../src/services.js";
import type { Release } from "../entry-points.js";
import { WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";
import { restoreBackup, withQueue, writeBackup } from "./stored-backlog.js";
import type { StoredFormat } from "./stored-formats.js";

const VALUES = {
  row: { at: new Date(1_700_000_000_123), pdf: new Uint8Array([0, 255]), id: 2n ** 62n },
  pieces: "0123456789".repeat(11_000),
  nothing: undefined,
};

async function write(tasks: Tasks): Promise<void> {
  await using worker = await tasks.work({}, { types: ["import", "approval"] });
  await tasks.create({ type: "import", id: "import" });
  const claim = await worker.next();
  for (const [name, value] of Object.entries(VALUES)) await claim.checkpoint(name, () => value);
  await claim.fail("no paper", { isFinal: true });
  await tasks.create({ type: "approval", id: "approval" });
  const woken = await worker.next();
  await tasks.wake("approval");
  await woken.fail("busy", { retryAfterMs: 0 });
}

async function readValues({ checkpoint }: TaskContext): Promise<void> {
  for (const [name, value] of Object.entries(VALUES)) assert.deepEqual(await checkpoint(name, () => "again"), value);
}

async function check(api: Release, tasks: Tasks): Promise<void> {
  assert.deepEqual((await tasks.explain("import")).checkpoints, Object.keys(VALUES));
  await tasks.redrive("import");
  let looks = 0;
  const approval = (): void => {
    looks += 1;
    if (looks === 1) throw api.snooze(86_400_000);
  };
  await tasks.work({ import: readValues, approval });
  await Promise.all([tasks.result("import", WAIT), tasks.result("approval", WAIT)]);
}

async function withApp(api: Release, storage: string, job: (tasks: Tasks) => Promise<void>): Promise<void> {
  await using app = await startShop(api, storage, {});
  await job(app.tasks);
}

/** The keys name the archives in frozen-checkpoints. */
export const CHECKPOINT_FORMATS: Readonly<Record<"folder" | "postgres" | "backup", StoredFormat>> = {
  ...onAppStorages({
    write: (api, storage) => withApp(api, storage, write),
    check: (api, storage) => withApp(api, storage, (tasks) => check(api, tasks)),
  }),
  backup: {
    write: (api, folder) => writeBackup(api, folder, (_, database) => withQueue(api, database, write)),
    check: async (api, folder) => withQueue(api, await restoreBackup(api, folder), (tasks) => check(api, tasks)),
  },
};

/** Returns values with `Buffer`s and errors. The marks of `many` are too large for a head in the store. */
function markedValues(file: Uint8Array, error: object): Readonly<Record<string, unknown>> {
  const many = Array.from({ length: 1_000 }, () => error);
  return { file, error, mixed: { plain: new Uint8Array([1]), pages: [file, error] }, many };
}

const MARKED_VALUES = markedValues(Buffer.from("hi"), Object.assign(new Error("gone"), { code: 404 }));

async function writeMarked(tasks: Tasks): Promise<void> {
  await using worker = await tasks.work({}, { types: ["crawl"] });
  await tasks.create({ type: "crawl", id: "crawl" });
  await using claim = await worker.next();
  for (const [name, value] of Object.entries(MARKED_VALUES)) await claim.checkpoint(name, () => value);
}

async function checkMarked(tasks: Tasks): Promise<void> {
  await using worker = await tasks.work({}, { types: ["crawl"] });
  await using claim = await worker.next(WAIT);
  for (const [name, value] of Object.entries(MARKED_VALUES))
    assert.deepEqual(await claim.checkpoint(name, () => 0), value);
}

/** The keys name the archives in frozen-marked-values. */
export const CHECKPOINT_MARK_FORMATS: typeof CHECKPOINT_FORMATS = {
  ...onAppStorages({
    write: (api, storage) => withApp(api, storage, writeMarked),
    check: (api, storage) => withApp(api, storage, checkMarked),
  }),
  backup: {
    write: (api, folder) => writeBackup(api, folder, (_, database) => withQueue(api, database, writeMarked)),
    check: async (api, folder) => withQueue(api, await restoreBackup(api, folder), checkMarked),
  },
};
