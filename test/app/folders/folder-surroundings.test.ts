/** A folder among other programs and on odd drives. The files are real; only the system's rejections are imitated. */
import fs, { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { Server } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { type App, startApp } from "../../../src/app.js";
import { readGuarded, writeGuarded } from "../../../src/coordination/guards/file.js";
import { DraftError } from "../../../src/log/raft/storage/disk.js";
import { Folder } from "../../../src/log/raft/storage/folder.js";
import { writeAtomically } from "../../../src/workstreams/files/file-system.js";
import { scratchFolder } from "../../log/raft/folders.js";
import { recorder } from "../shop.js";
import { needsPosix } from "../../support/needs-posix.js";

let dir: string;
let log: ReturnType<typeof recorder>;

beforeEach(() => {
  const folder = scratchFolder();
  dir = folder.path;
  log = recorder();
  return () => {
    vi.unstubAllEnvs().restoreAllMocks();
    syncBuiltinESMExports();
    folder[Symbol.dispose]();
  };
});

const start = (more: { readonly startTimeoutMs?: number } = {}): Promise<App> =>
  startApp({ name: "shop", storage: `file:${dir}`, logger: log.logger, shutdownTimeoutMs: 500, ...more });
const systemError = (code: string): Error => Object.assign(new Error(code), { code });
const lockPaths = (): string[] =>
  readdirSync(dir)
    .filter((name) => name.startsWith("lock-"))
    .map((name) => join(dir, name));

function blockRenames(code: string, isBlocked: () => boolean): void {
  const { rename } = fs.promises;
  vi.spyOn(fs.promises, "rename").mockImplementation((from, to) =>
    isBlocked() ? Promise.reject(systemError(code)) : rename(from, to),
  );
  syncBuiltinESMExports();
}

function rejectSockets(): void {
  vi.spyOn(Server.prototype, "listen").mockImplementation(() => {
    throw systemError("ENOTSUP");
  });
}

it.each(["EPERM", "EACCES", "EBUSY"])("postpones a checkpoint at %s, and goes on with the old file", async (code) => {
  const folder = new Folder({ dir, member: "main" });
  await folder.open();
  await folder.replace([Buffer.from("one ")]);
  blockRenames(code, () => true);
  await expect(folder.replace([Buffer.from("checkpoint")])).rejects.toThrow(DraftError);
  await folder.append(Buffer.from("two"));
  await folder.close();
  expect(readdirSync(dir)).toEqual(["wal"]);
  expect(readFileSync(join(dir, "wal"), "latin1")).toMatch(/^one two/);
});

it("reports a folder that is deleted during a checkpoint as lost", async () => {
  needsPosix("deleting a folder whose files are open");
  const folder = new Folder({ dir, member: "main" });
  function* deleting(): Iterable<Uint8Array> {
    yield Buffer.from("one");
    rmSync(dir, { recursive: true });
  }
  await folder.open();
  await expect(folder.replace(deleting())).rejects.toMatchObject({ reason: "diskLost" });
  await folder.close();
});

it("starts although a scanner opens each new file", async () => {
  let renames = 0;
  blockRenames("EBUSY", () => renames++ % 2 === 0);
  await using _ = await start();
  expect(renames).toBe(4);
  expect(log.warnings).toEqual([]);
});

it("writes a guarded file although a scanner opens its draft", async () => {
  let renames = 0;
  blockRenames("EPERM", () => renames++ === 0);
  await writeGuarded(join(dir, "report"), "one", 1);
  expect(await readGuarded(join(dir, "report"))).toEqual(Buffer.from("one"));
});

it("rejects a blocked guarded write once a later holder has read", async () => {
  const path = join(dir, "report");
  let reading: Promise<unknown> | undefined;
  let hasRead = false;
  blockRenames("EPERM", () => {
    reading ??= readGuarded(path, 2).then(() => (hasRead = true));
    return !hasRead;
  });
  await expect(writeGuarded(path, "one", 1)).rejects.toMatchObject({ code: "STALE_TOKEN" });
  expect(await readGuarded(path)).toBeNull();
});

it("replaces a workstream's file although a scanner opens its draft", async () => {
  let renames = 0;
  blockRenames("EPERM", () => renames++ === 0);
  await writeAtomically(join(dir, "report"), "one");
  expect(readFileSync(join(dir, "report"), "utf8")).toBe("one");
});

it("advises a restore for a damaged folder, and names no member", async () => {
  writeFileSync(join(dir, "wal"), "not a log");
  await expect(start()).rejects.toThrow(/^shop cannot use its folder: (?!.*member).* is damaged .*restore a backup/);
});

describe.skipIf(process.platform === "win32")("where the lock is a Unix socket", () => {
  it("keeps a failed folder locked until the application has stopped", async () => {
    await using app = await startApp({
      name: "shop",
      storage: `file:${dir}`,
      logger: log.logger,
      shutdownTimeoutMs: 2_000,
    });
    let second: Promise<unknown> | undefined;
    app.node.onStop("second start", async () => {
      second = start({ startTimeoutMs: 500 }).catch(String);
      await second;
    });
    rmSync(join(dir, "wal"));
    await expect(app.store.put("key", 1)).rejects.toThrow("was deleted");
    await app.ended;
    expect(await second).toContain("is in use");
    expect(lockPaths()).toEqual([]);
  });

  it.each([
    ["its socket was deleted", () => rmSync(lockPaths().join())],
    ["its folder was moved", () => renameSync(dir, `${dir}.old`)],
  ])("leaves the next process's data alone after %s", async (_, loseLock) => {
    dir = join(dir, "data");
    const first = new Folder({ dir, member: "main" });
    await first.open();
    await first.replace([Buffer.from("first")]);
    loseLock();
    const second = new Folder({ dir, member: "main" });
    await second.open();
    await second.replace([Buffer.from("second")]);
    await expect(first.replace([Buffer.from("late")])).rejects.toMatchObject({ reason: "folderInUse" });
    await expect(first.append(Buffer.from("late"))).rejects.toMatchObject({ reason: "folderInUse" });
    await Promise.all([first.close(), second.close()]);
    expect(readFileSync(join(dir, "wal"), "utf8")).toBe("second");
  });

  it.runIf(process.platform === "linux")("reaches a long path through /proc without a temporary folder", async () => {
    vi.stubEnv("TMPDIR", join(dir, "missing"));
    dir = join(dir, "long".repeat(40));
    await using _ = await start();
    expect(log.warnings).toEqual([]);
    await expect(start()).rejects.toThrow("is in use");
    vi.unstubAllEnvs();
    await expect(start()).rejects.toThrow("is in use");
  });

  it("falls back to a lock file, with a warning, which excludes both kinds of lock", async () => {
    rejectSockets();
    const app = await start();
    expect(log.warnings).toMatchObject([
      { event: "app.folderWarning", message: expect.stringContaining("cannot see") as string },
    ]);
    await expect(start()).rejects.toThrow(`if no other process runs, delete ${lockPaths().join()}`);
    vi.restoreAllMocks();
    await expect(start()).rejects.toThrow("is in use");
    await app.stop();
    expect(lockPaths()).toEqual([]);
  });

  it("gets one holder although a rival has deleted a new socket as stale", async () => {
    const listen = vi.spyOn(Server.prototype, "listen").mockImplementationOnce(function (this: Server, options) {
      listen.mockRestore();
      this.listen(options);
      rmSync(lockPaths().join());
      return this;
    });
    await using _ = await start();
    await expect(start()).rejects.toThrow("is in use");
    expect(log.warnings).toEqual([]);
  });

  it("respects a socket although it can create none", async () => {
    await using _ = await start();
    rejectSockets();
    await expect(start()).rejects.toThrow("is in use");
  });

  it.each(["", "null", '{"host":'])("removes the incomplete lock file %j", async (content) => {
    writeFileSync(join(dir, "lock-00000000.owner"), content);
    await (await start()).stop();
    expect(lockPaths()).toEqual([]);
  });

  it("stops writing when a process in another container has taken the folder", async () => {
    rejectSockets();
    const first = new Folder({ dir, member: "main" });
    await first.open();
    await first.replace([Buffer.from("one")]);
    const [file = ""] = lockPaths();
    writeFileSync(file, readFileSync(file, "utf8").replace('"pidNamespace":"', "$&other"));
    const second = new Folder({ dir, member: "main" });
    await second.open();
    await expect(first.append(Buffer.from("two"))).rejects.toMatchObject({ reason: "folderInUse" });
    await expect(first.replace([Buffer.from("two")])).rejects.toMatchObject({ reason: "folderInUse" });
    await Promise.all([first.close(), second.close()]);
    expect(readFileSync(join(dir, "wal"), "utf8")).toBe("one");
  });
});

it("starts once a replica that is stopping has left the folder", async () => {
  const old = await start();
  await old.store.put("key", 1);
  // Longer than all attempts of a start that does not wait.
  old.node.onStop("slow", () => setTimeout(400));
  void old.stop();
  {
    await using next = await start();
    expect((await next.store.get("key"))?.value).toBe(1);
    await expect(start()).rejects.toThrow("is in use");
  }
  expect(readdirSync(dir)).not.toContain("stopping");
});

it("does not wait for a running replica whose predecessor was killed during its stop", async () => {
  writeFileSync(join(dir, "stopping"), "");
  await using _ = await start();
  await expect(start({ startTimeoutMs: 3_600_000 })).rejects.toThrow("is in use");
});
