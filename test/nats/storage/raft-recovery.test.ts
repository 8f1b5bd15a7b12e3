/** Creating, restoring and recovering clusters, on real folders. */
import { cpSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { elect, type Log, memoryTransport, type Term } from "../../../src/index.js";
import {
  backupRaftLog,
  initRaftCluster,
  inspectRaftFolder,
  type RaftLog,
  raftLog,
  type RaftLogOptions,
  raftOperator,
  recoverRaftCluster,
  restoreRaftFolder,
} from "../../../src/raft.js";
import { eventually } from "../../support/eventually.js";
import { scratchFolder } from "../../log/raft/folders.js";
import { foundingMember } from "../../log/raft/founding-member.js";
import { get, put } from "../../log/raft/kit.js";

const members = ["a", "b", "c"];

function setUp() {
  const folder = scratchFolder();
  const transport = memoryTransport();
  const warnings: string[] = [];
  const started: RaftLog[] = [];
  onTestFinished(() => close(started).then(() => folder[Symbol.dispose]()));
  const path = (name: string): string => join(folder.path, name);
  const start = (member: string, options: Partial<RaftLogOptions> = {}, open = raftLog): RaftLog => {
    const onWarning = ({ message }: Error): void => void warnings.push(message);
    const log = open({ member, members, dir: path(member), transport, silenceMs: 3_000, onWarning, ...options });
    started.push(log);
    return log;
  };
  return { path, start, transport, warnings };
}

function close(logs: readonly RaftLog[]): Promise<unknown> {
  return Promise.all(logs.map((log) => log.close()));
}

async function lead<Result>(log: Log, use: (term: Term) => Promise<Result>, name = "x"): Promise<Result> {
  await using election = elect(name, { log, snapshotEvery: 10 });
  return await use((await election.next()).value as Term);
}

function allVote(log: RaftLog): Promise<void> {
  return eventually(async () => expect(await log.status()).toMatchObject({ voters: members, isChanging: false }));
}

/** Leaves three stopped members, of which `a` has every write. */
async function usedCluster({ start }: ReturnType<typeof setUp>): Promise<number> {
  const logs = members.map((member) => start(member, {}, foundingMember));
  await Promise.all(logs.map((log) => log.ready()));
  await lead(logs[0] as RaftLog, (term) => put(term, "other"), "y");
  const token = await lead(logs[0] as RaftLog, async (term) => {
    for (let value = 1; value <= 50; value++) await put(term, value);
    return term.token;
  });
  for (const log of logs.toReversed()) await log.close();
  return token;
}

it.each([{}, { cluster: "one" }])("forms no cluster from empty folders with %o", async (options) => {
  const { start, warnings } = setUp();
  const fast = { ...options, heartbeatMs: 10, preVoteMs: 20, electionMinMs: 20, electionMaxMs: 40 };
  const [b, c] = [start("b", fast), start("c", fast)];
  await eventually(() => expect(warnings.filter((each) => each.includes("holds no data"))).toHaveLength(2));
  for (const log of [b, c]) expect(await log.status()).toMatchObject({ leader: null, raftTerm: 0 });
});

it("ends an only member with an empty folder if it may not create a cluster", async () => {
  const { start } = setUp();
  await expect(start("a", { members: ["a"], bootstrap: false }).ready()).rejects.toMatchObject({
    reason: "wrongFolder",
  });
  expect(() => start("a", { cluster: "one", bootstrap: true })).toThrow(/bootstrap must be false/);
  expect(() => start("a", { bootstrap: true })).toThrow(/bootstrap must be false/);
});

it("keeps an existing cluster without an id working", async () => {
  const stage = setUp();
  await usedCluster(stage);
  const [, b] = members.map((member) => stage.start(member));
  expect(await lead(b as RaftLog, get)).toBe(50);
});

it("creates a cluster with init, also in folders whose members have waited", async () => {
  const { start, path } = setUp();
  const early = [start("a", { cluster: "mistyped" }), start("b", { cluster: "mistyped" })];
  await Promise.all(early.map((log) => log.status()));
  await close(early);
  const { cluster } = await initRaftCluster({ dir: path("a"), member: "a", members });
  const [a, b] = members.map((member) => start(member, { cluster })) as [RaftLog, RaftLog];
  await lead(b, (term) => put(term, "kept"));
  await allVote(a);
  await a.close();
  expect(await lead(b, get)).toBe("kept");
  await expect(initRaftCluster({ dir: path("a"), member: "a", members })).rejects.toMatchObject({
    reason: "LOG_NOT_EMPTY",
  });
});

it("recovers every log from one survivor, and rejects the old members", async () => {
  const stage = setUp();
  const { start, path, warnings, transport } = stage;
  const oldToken = await usedCluster(stage);
  cpSync(path("c"), path("old-c"), { recursive: true });
  for (const lost of ["b", "c"]) rmSync(path(lost), { recursive: true });
  const wal = readFileSync(path("a/wal"));

  const survivor = await inspectRaftFolder(path("a"));
  expect(survivor).toMatchObject({ member: "a", voters: members, logs: [{ name: "x", rows: 1 }, { name: "y" }] });
  const { cluster, keptFile } = await recoverRaftCluster(path("a"));
  expect(readFileSync(keptFile).equals(wal)).toBe(true);
  await expect(recoverRaftCluster(path("a"), { cluster })).rejects.toMatchObject({ option: "cluster" });
  await expect(start("a").ready()).rejects.toMatchObject({ reason: "wrongFolder" });
  await expect(start("c", { cluster, dir: path("old-c") }).ready()).rejects.toMatchObject({ reason: "wrongFolder" });

  // The old member knows other disks under the same names, which must not end the new members.
  const old = start("c", { dir: path("old-c") });
  const [b, c] = [start("b", { cluster }), start("c", { cluster })];
  await eventually(() => expect(warnings.join()).toContain("rejects c of a cluster without an id"));
  const a = start("a", { cluster });
  await allVote(a);
  await raftOperator(transport).transfer("c");
  await expect(recoverRaftCluster(path("a"))).rejects.toMatchObject({ reason: "folderInUse" });
  await a.close();
  expect(await lead(b, async (term) => [await get(term), term.token > oldToken])).toEqual([50, true]);
  expect(await lead(c, get, "y")).toBe("other");
  expect(await old.status()).toMatchObject({ leader: null });
});

it("keeps one of three folders that were all recovered, and the others join it with new folders", async () => {
  const stage = setUp();
  const { start, path } = stage;
  await usedCluster(stage);
  for (const member of members) await recoverRaftCluster(path(member), { cluster: "two" });
  const logs = members.map((member) => start(member, { cluster: "two" }));
  const outcomes = await Promise.allSettled(logs.map((log) => log.ready()));
  const losers = members.filter((_, place) => outcomes[place]?.status === "rejected");
  expect(losers).toHaveLength(2);
  await Promise.all(losers.map(async (member) => logs[members.indexOf(member)]?.ended));
  for (const member of losers) expect((await inspectRaftFolder(path(member))).logs).toHaveLength(2);
  const [joined] = losers.map((member) => start(member, { cluster: "two", dir: path(`new-${member}`) })) as [RaftLog];
  await allVote(joined);
  expect(await lead(joined, get)).toBe(50);
});

it("repeats a recovery that was interrupted after it had copied the old data", async () => {
  const { start, path } = setUp();
  const old = start("main", { members: ["main"] });
  await lead(old, (term) => put(term, "kept")).finally(() => old.close());
  cpSync(path("main/wal"), path("main/wal.before-two"));
  const { keptFile } = await recoverRaftCluster(path("main"), { cluster: "two" });
  await expect(initRaftCluster({ dir: path("main") })).rejects.toThrow("member main of the cluster two");
  renameSync(keptFile, path("main/wal"));
  expect(await lead(start("main", { members: ["main"] }), get)).toBe("kept");
});

it("rejects the recovery of a folder without data", async () => {
  const { path } = setUp();
  await expect(recoverRaftCluster(path("missing"))).rejects.toMatchObject({ reason: "FOLDER_EMPTY" });
});

it("sends a backup of many chunks to an operator, and restores two logs into one cluster", async () => {
  const { start, path, transport } = setUp();
  const source = start("main", { members: ["main"] });
  const changes = Array.from({ length: 20 }, (_, key) => ({
    table: "big",
    key: String(key),
    value: "v".repeat(60_000),
  }));
  await lead(source, (term) => term.decide(() => ({ changes, maySpanRecords: true, result: null })));
  await lead(source, (term) => put(term, "other"), "y");
  await expect(backupRaftLog("z", { transport, file: path("z") })).rejects.toThrow(/the logs here are x, y/);
  expect(await backupRaftLog("x", { transport, file: path("x") })).toMatchObject({ rows: 20 });
  expect(await backupRaftLog("y", { dir: path("main"), file: path("y") })).toMatchObject({ rows: 1 });
  await source.close();

  const { cluster = "" } = await restoreRaftFolder([path("x"), path("y")], { dir: path("b"), member: "b", members });
  const [a, b] = members.map((member) => start(member, { cluster })) as [RaftLog, RaftLog];
  await allVote(b);
  await b.close();
  expect(await lead(a, (term) => term.decide((tables) => ({ result: tables.size("big") })))).toBe(20);
  expect(await lead(a, get, "y")).toBe("other");
});
