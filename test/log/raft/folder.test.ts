/** One member on a real folder. */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, it } from "vitest";
import { elect, memoryTransport, type Term } from "../../../src/index.js";
import { raftLog, type RaftLogOptions } from "../../../src/raft.js";
import { Folder } from "../../../src/log/raft/storage/folder.js";
import { recover } from "../../../src/log/raft/storage/wal-format.js";
import { scratchFolder } from "./folders.js";
import { get, put } from "./kit.js";
import { fileOf } from "./simulation/simulated-disk.js";
import { needsPosix } from "../../support/needs-posix.js";

/** The length of a file's whole blocks. The pieces are small, so that every block and every header spans some. */
async function lengthOf(bytes: Uint8Array): Promise<number> {
  return (await recover(fileOf(bytes, 13), { dir: "data", member: "main" })).length;
}

/** Starts a member, has it hold a log, and closes it. */
async function during<Result>(options: RaftLogOptions, use: (term: Term) => Promise<Result>): Promise<Result> {
  await using log = raftLog(options);
  await using election = elect("x", { log, snapshotEvery: 5 });
  return await use((await election.next()).value as Term);
}

/** The file as a crash after the second of two writes leaves it, and where that one's block lies. */
function afterTwoWrites(dir: string) {
  const read = () => readFileSync(join(dir, "wal"));
  return during({ dir }, async (term) => {
    const endAfter = (value: string) => put(term, value).then(() => lengthOf(read()));
    return { start: await endAfter("first"), end: await endAfter("second"), file: read() };
  });
}

it("keeps what was decided, in a file that stays small", async () => {
  using folder = scratchFolder();
  const options = { dir: join(folder.path, "not", "yet"), checkpointBytes: 10_000, snapshotEvery: 5 };
  await during(options, async (term) => {
    for (let count = 1; count <= 80; count++) await put(term, [count, "x".repeat(20_000)]);
  });
  expect(await during(options, get)).toContain(80);
  expect(statSync(join(options.dir, "wal")).size).toBeLessThan(1_000_000);
  expect(readdirSync(options.dir)).toEqual(["wal"]);
});

it("drops a last block that is torn at any byte, and goes on behind the one before it", async () => {
  using folder = scratchFolder();
  const whose = { dir: folder.path, member: "main" };
  const { start, end, file } = await afterTwoWrites(folder.path);
  for (let at = start; at < end; at++) {
    const flipped = file.subarray(0, end).map((byte, place) => (place === at ? byte ^ 1 : byte));
    expect([await lengthOf(file.subarray(0, at)), await lengthOf(flipped)]).toEqual([start, start]);
  }
  writeFileSync(join(folder.path, "wal"), file.subarray(0, end - 3));
  writeFileSync(join(folder.path, "wal.new"), "half a checkpoint");
  expect(await during(whose, (term) => get(term).finally(() => put(term, "third")))).toBe("first");
  expect([await during(whose, get), existsSync(join(folder.path, "wal.new"))]).toEqual(["third", false]);
});

it("refuses a file that is damaged at any byte before that, and leaves it as it is", async () => {
  using folder = scratchFolder();
  const [whose, wal] = [{ dir: folder.path, member: "main" }, join(folder.path, "wal")];
  const { start, end, file } = await afterTwoWrites(folder.path);
  const flipped = (at: number) => file.subarray(0, end).map((byte, place) => (place === at ? byte ^ 1 : byte));
  // The first block's fourth byte is the file's format.
  for (let at = 0; at < start; at++)
    await expect(lengthOf(flipped(at))).rejects.toThrow(at === 3 ? "has format 3" : "is damaged at byte");
  for (const [bytes, reason] of [
    [flipped(start - 1), "damaged"],
    [Buffer.alloc(0), "damaged"],
    [Buffer.from("FTW\x03"), "tooNew"],
  ] as const) {
    writeFileSync(wal, bytes);
    await expect(during(whose, get)).rejects.toMatchObject({ reason });
    expect(readFileSync(wal).equals(bytes)).toBe(true);
  }
});

it("reads a block again that its member wrote during the read, before it calls the file damaged", async () => {
  using folder = scratchFolder();
  const { start, end, file } = await afterTwoWrites(folder.path);
  const firstRead = [Buffer.from(file).fill(0, await lengthOf(file.subarray(0, start - 1)), start)];
  const read = async (offset: number) => (firstRead.pop() ?? file).subarray(offset);
  const { length } = await recover({ size: file.length, read }, { dir: folder.path, member: "main" });
  expect(length).toBe(end);
});

it("opens a file of over 2 GiB", async () => {
  using folder = scratchFolder();
  await during({ dir: folder.path }, (term) => put(term, "kept"));
  // The zeros after the last block take no space on the disk.
  truncateSync(join(folder.path, "wal"), 2 ** 31 + 1);
  expect(await during({ dir: folder.path }, get)).toBe("kept");
});

it.each([1, 150])("refuses a folder that is in use, with a name of %i characters", async (length) => {
  using folder = scratchFolder();
  const options = { dir: join(folder.path, "d".repeat(length)) };
  await during(options, async (term) => {
    await expect(during(options, get)).rejects.toMatchObject({ reason: "folderInUse" });
    await put(term, 1);
  });
  expect(await during(options, get)).toBe(1);
});

it("refuses the folder of another member, of other founders, and a file", async () => {
  using folder = scratchFolder();
  const dir = folder.path;
  await during({ dir, member: "a" }, get);
  await expect(during({ dir, member: "b" }, get)).rejects.toMatchObject({ reason: "wrongFolder" });
  const more = { dir, member: "a", members: ["a", "b"], transport: memoryTransport() };
  await expect(during(more, get)).rejects.toMatchObject({ reason: "wrongMembers" });
  await expect(during({ dir: join(dir, "wal") }, get)).rejects.toMatchObject({ reason: "diskFailed" });
});

it("lock lease timeout: 10 s; a holder's silence: 500 ms; both are longer on a wan", async () => {
  using folder = scratchFolder();
  await using lan = raftLog({ dir: join(folder.path, "lan") });
  await using wan = raftLog({ dir: join(folder.path, "wan"), preset: "wan" });
  expect([lan.leaseMs, lan.silenceMs, wan.leaseMs, wan.silenceMs]).toEqual([10_000, 500, 30_000, 4_000]);
});

it.each<[object, string]>([
  [{ dir: "" }, "dir must be the path of a folder"],
  [{ members: ["a"] }, "member must be"],
  [{ member: "a", members: ["a", "a"] }, "different names"],
  [{ member: "a", members: "abcdefgh".split("") }, "1 to 7"],
  [{ member: "a", members: ["a", "b"] }, "transport must be given"],
  [{ preset: "moon" }, "one of lan, wan"],
  [{ heartbeatMs: 100 }, "electionMinMs must be >= 2 × heartbeatMs"],
  [{ silenceMs: 100 }, "silenceMs must be >= electionMaxMs"],
  [{ entriesMax: 10 }, "entriesMax must be >= snapshotEvery + pendingMax"],
  [{ leaseReads: 1 }, "true or false"],
  [{ peers: [] }, "one of the options"],
])("refuses the options %j", (options, message) => {
  expect(() => raftLog({ dir: "never", ...options })).toThrow(message);
});

it("acknowledges nothing once its folder was deleted under it", async () => {
  needsPosix("deleting a folder whose files are open");
  using folder = scratchFolder();
  const dir = join(folder.path, "data");
  await using log = raftLog({ dir, onWarning: () => {} });
  await using election = elect("x", { log });
  const term = (await election.next()).value as Term;
  await put(term, "kept");
  rmSync(dir, { recursive: true });
  await expect(put(term, "lost")).rejects.toBeInstanceOf(Error);
  expect((await log.ended).reason).toBe("diskLost");
});

it("keeps an open folder from the garbage collector until it is closed", async () => {
  using scratch = scratchFolder();
  const dropped = new WeakRef(new Folder({ dir: scratch.path, member: "main" }));
  const survivesCollection = async () => {
    await setImmediate();
    setFlagsFromString("--expose-gc");
    (runInNewContext("gc") as () => void)();
    return dropped.deref() !== undefined;
  };
  await dropped.deref()?.open();
  expect(await survivesCollection()).toBe(true);
  await dropped.deref()?.close();
  expect(await survivesCollection()).toBe(false);
});
