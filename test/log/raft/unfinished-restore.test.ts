/** A folder in which a restore was interrupted never becomes an empty log. */
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { elect, type Term } from "../../../src/index.js";
import { backupRaftLog, initRaftCluster, raftLog, restoreRaftFolder } from "../../../src/raft.js";
import { scratchFolder } from "./folders.js";
import { get, put } from "./kit.js";

async function inFolder(dir: string, use: (term: Term) => Promise<unknown>): Promise<unknown> {
  await using log = raftLog({ dir });
  await using election = elect("x", { log });
  return await use((await election.next()).value as Term);
}

it("rejects a member and a new cluster until the restore is repeated", async () => {
  using folder = scratchFolder();
  const [old, file, dir] = [join(folder.path, "old"), join(folder.path, "x.backup"), join(folder.path, "new")];
  await inFolder(old, (term) => put(term, "saved"));
  await backupRaftLog("x", { dir: old, file });
  const stop = new AbortController();
  const interrupted = restoreRaftFolder(file, {
    dir,
    signal: stop.signal,
    onProgress: ({ phase }) => void (phase === "writing" && stop.abort(new Error("interrupted"))),
  });
  await expect(interrupted).rejects.toThrow("interrupted");

  const unfinished = { reason: "wrongFolder", message: expect.stringContaining("has not finished") };
  await expect(inFolder(dir, get)).rejects.toMatchObject(unfinished);
  await expect(initRaftCluster({ dir })).rejects.toMatchObject(unfinished);
  await restoreRaftFolder(file, { dir });
  expect(readdirSync(dir)).toEqual(["wal"]);
  expect(await inFolder(dir, get)).toBe("saved");
});

it("opens a folder that an earlier release filled after the interruption", async () => {
  using folder = scratchFolder();
  await inFolder(folder.path, (term) => put(term, "kept"));
  writeFileSync(join(folder.path, "wal.restoring"), "");
  expect(await inFolder(folder.path, get)).toBe("kept");
});
