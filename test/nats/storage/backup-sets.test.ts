/** Sets of backups: missing and mixed files, and a backup or restore that is interrupted at every point. */
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { logActors } from "../../../src/actors/state/log/log-actors.js";
import { backupSet, catalogsLast, type TakeBackup, verifySet } from "../../../src/cli/backup/log-sets.js";
import { backupLog, type Log, memoryLog, restoreLog, restoreLogs } from "../../../src/index.js";
import { restoreRaftFolder } from "../../../src/raft.js";
import { actor, idsOf } from "../../actors/state/samples.js";
import { scratchFolder } from "../../log/raft/folders.js";
import { sample, sized } from "../../support/sample.js";

const SHARDS = [0, 1, 2];
const ALL = ["o-0", "o-1", "o-2"];

const ACTORS = { index: "actors.kinds", actors: "actors" };

/** Saves three actors in three of four shards. */
async function setUp() {
  const folder = scratchFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  const path = (name: string): string => join(folder.path, name);
  const source = memoryLog();
  await using state = logActors(source, { shards: 4 });
  const kind = await state.open("order");
  for (const shard of SHARDS) await (await kind.claim(shard)).commit({ actors: [actor(`o-${shard}`)] });
  const take: TakeBackup = (name, options) => backupLog(name, { ...options, log: source });
  const save = async (name: string): Promise<string[]> =>
    (await backupSet(ACTORS, { takeLog: take }, { file: path(name) })).map(({ file }) => file);
  return { path, take, save, files: await save("saved") };
}

/** Returns the actors that a host finds, after it has claimed a shard if `claims` is set. */
async function idsIn(log: Log, { claims = false } = {}): Promise<readonly string[]> {
  await using state = logActors(log, { shards: 4 });
  const kind = await state.open("order");
  if (claims) await kind.claim(0);
  return idsOf(await kind.list({ shards: SHARDS, limit: 9 }));
}

/** Restores like a process that is killed after some records. Returns whether it has finished. */
async function restoreUntil(records: number, files: readonly string[], log: Log): Promise<boolean> {
  const killed = new AbortController();
  let left = records;
  const open: Log["open"] = (name, reader) => {
    const opened = log.open(name, reader);
    const deliver = opened.append.bind(opened);
    return Object.assign(opened, { append: (bytes: Uint8Array) => (left-- > 0 ? deliver(bytes) : killed.abort()) });
  };
  await restoreLogs(files, { log: { ...log, open }, signal: killed.signal }).catch((error: unknown) => {
    if (!killed.signal.aborted) throw error;
  });
  return !killed.signal.aborted;
}

it.each(["with", "without"])("hides a set %s a member list until its restore is complete", async (list) => {
  const { files: listed, path, take } = await setUp();
  const unlisted = ["kinds", "order.0", "order.1", "order.2"].map((name) => `actors.${name}`);
  for (const name of unlisted) await take(name, { file: path(`${name}.backup`) });
  const files = list === "with" ? listed : catalogsLast(unlisted.map((name) => path(`${name}.backup`)));
  const seen: string[] = [];
  // The second record is the catalog's mark. Before it, the restore has not begun.
  for (let records = 2, isDone = false; !isDone; records += sized({ sample: 4, whole: 1 })) {
    const log = memoryLog();
    isDone = await restoreUntil(records, files, log);
    await using state = logActors(log);
    seen.push(
      await state.open("order").then(
        async () => (await idsIn(log)).join(),
        (error: { reason: string }) => error.reason,
      ),
    );
    await restoreLogs(files, { log });
    expect(await idsIn(log)).toEqual(ALL);
  }
  expect([...new Set(seen)]).toEqual(["RESTORE_INCOMPLETE", ALL.join()]);
});

it("rejects a set with any file missing or from another run, before it touches the target", async () => {
  const { files, save, path } = await setUp();
  const later = await save("later");
  const log = { ...memoryLog(), open: () => expect.unreachable("the log was opened") };
  for (const [at, file] of sample([...files.entries()], 2)) {
    const name = /([^/]+)\.backup$/.exec(file)?.[1] as string;
    for (const wrong of [files.toSpliced(at, 1), files.with(at, later[at] as string)]) {
      const error = { reason: "BACKUP_INCOMPLETE", message: expect.stringContaining(name) };
      await expect(restoreLogs(wrong, { log })).rejects.toMatchObject(error);
      await expect(restoreRaftFolder(wrong, { dir: path("data") })).rejects.toMatchObject(error);
    }
  }
  expect(existsSync(path("data"))).toBe(false);
  rmSync(later[2] as string);
  await expect(verifySet(path("later"), [ACTORS.index], {})).rejects.toThrow("lacks actors.order.1");
});

it("restores what is left of a set on request", async () => {
  const [{ files }, log] = [await setUp(), memoryLog()];
  await restoreLogs(files.slice(0, -1), { log, partial: true });
  expect(await idsIn(log)).toEqual(["o-0", "o-1"]);
});

it("writes nothing if one target has other data, and names the logs that are still empty", async () => {
  const [{ files, save }, log] = [await setUp(), memoryLog()];
  await restoreLog((await save("later"))[0] as string, { log });
  await expect(restoreLogs(files, { log })).rejects.toThrow(
    /actors\.kinds holds data.*order\.0, .*order\.1, .*order\.2 /,
  );
  expect(await idsIn(log)).toEqual([]);
});

it("does not report a set as restored once a host has used it", async () => {
  const [{ files }, log] = [await setUp(), memoryLog()];
  await restoreLogs(files, { log });
  await idsIn(log, { claims: true });
  await expect(restoreLogs(files, { log })).rejects.toMatchObject({ reason: "LOG_NOT_EMPTY" });
});

it("keeps the previous set when a backup fails halfway, and needs no overwrite for the repeat of a first one", async () => {
  const { files, path, take, save } = await setUp();
  const before = files.map((file) => readFileSync(file));
  const failing: TakeBackup = (name, options) =>
    name.endsWith(".1") ? Promise.reject(new Error("cut")) : take(name, options);
  await expect(backupSet(ACTORS, { takeLog: failing }, { file: path("saved"), overwrite: true })).rejects.toThrow(
    "cut",
  );
  expect(files.map((file) => readFileSync(file))).toEqual(before);
  await expect(save("saved")).rejects.toMatchObject({ reason: "BACKUP_EXISTS" });
  await expect(backupSet(ACTORS, { takeLog: failing }, { file: path("new") })).rejects.toThrow("cut");
  await save("new");
  expect(readdirSync(path("new"))).toEqual(readdirSync(path("saved")));
});
