/**
 * Lets one process at a time use a folder. Node has no `flock`, but the system also removes a listening socket with its
 * process, however that ends, and keeps it while the process is stopped. Each process creates a lock of its own and then
 * checks those of others, so of two that start together at least one sees the other.
 *
 * A folder that cannot hold a socket gets a lock file, which names its process. That is weaker, because a process in
 * another container or system cannot be checked. Its file is deleted, so that a crash needs no cleanup.
 *
 * A socket rejects connections for a moment after it appears, so another process may delete it as stale. A process
 * therefore checks its own lock last, and starts over if that is gone.
 *
 * A holder must stop writing once its socket or file is gone, because another process can then lock the same path.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { type Dirent, existsSync } from "node:fs";
import { readdir, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { RaftMemberError } from "../../../base/errors.js";
import { codeOf } from "../../../base/mishaps.js";
import { decodeText } from "../../../base/text-input.js";
import { randomId } from "../../../base/time/clock.js";
import { retryWhileBlocked } from "../../backup/blocked-file.js";
import { isRunningHere, processIdentity } from "../../process-identity.js";
import { failures, type Whose } from "../failures.js";
import { shortPathTo } from "./short-path.js";
import { isMarkedStopping } from "./stop-mark.js";

export interface FolderLock {
  /** False for a lock file. */
  readonly isStrong: boolean;
  /** False once the lock was deleted, or its folder was moved. */
  isHeld(): boolean;
  release(): Promise<void>;
}

const SOCKET = /^lock-[0-9a-z]{8}$/;
/** It holds JSON, but nodemon restarts at every new file that ends in `.json`. */
const LOCK_FILE = /^lock-[0-9a-z]{8}\.owner$/;

/** How file systems reject a socket. If the cause is a missing permission, the lock file fails too. */
const NO_SOCKETS: ReadonlySet<string> = new Set(["ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL", "EPERM", "EACCES"]);

/** Processes that start together may each see the other's lock, and all give way. */
const ATTEMPTS = 4;
const PAUSE_MAX_MS = 60;

/**
 * `whose.dir` is absolute. With `patience`, it waits for a holder that is stopping, until that signal aborts.
 *
 * @throws RaftMemberError if the folder is in use
 */
export async function lockFolder(whose: Whose, patience?: AbortSignal): Promise<FolderLock> {
  for (let rejections = 0; ;) {
    try {
      return await tryLock(whose);
    } catch (error) {
      if (!(error instanceof RaftMemberError && error.reason === "folderInUse")) throw error;
      const waitsForStop = patience !== undefined && isMarkedStopping(whose.dir);
      if (!waitsForStop) rejections += 1;
      await pause(Math.random() * PAUSE_MAX_MS);
      if (rejections === ATTEMPTS || patience?.aborted === true) throw error;
    }
  }
}

async function tryLock(whose: Whose): Promise<FolderLock> {
  const { dir } = whose;
  const isWindows = process.platform === "win32";
  const own = `lock-${randomId(Math.random, 8)}`;
  await using short = isWindows ? null : await shortPathTo(dir);
  const socketLock = short === null ? null : await lockBySocket(dir, short.path, own);
  const lock = isWindows ? await lockByPipe(whose) : (socketLock ?? (await lockByFile(join(dir, `${own}.owner`))));
  try {
    for (const entry of await readdir(dir, { withFileTypes: true })) {
      if (entry.name.startsWith(own)) continue;
      if (LOCK_FILE.test(entry.name)) await removeStaleFile(whose, join(dir, entry.name));
      if (SOCKET.test(entry.name) && !isWindows) await removeStaleSocket(whose, entry, short?.path);
    }
    if (!lock.isHeld()) throw failures.inUse(whose);
    return lock;
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Returns null if the folder cannot hold a socket. */
async function lockBySocket(
  dir: string,
  shortDir: string,
  name: string,
  triesLeft = ATTEMPTS,
): Promise<FolderLock | null> {
  try {
    const server = await listen(join(shortDir, name));
    const path = join(dir, name);
    // Another process has deleted it, or the drive accepts sockets without showing them. No process would find it.
    if (!existsSync(path)) {
      server.close();
      return triesLeft > 1 ? await lockBySocket(dir, shortDir, name, triesLeft - 1) : null;
    }
    const release = async (): Promise<void> => {
      server.close();
      await remove(path);
    };
    return { isStrong: true, isHeld: () => existsSync(path), release };
  } catch (error) {
    if (NO_SOCKETS.has(codeOf(error))) return null;
    throw error;
  }
}

async function lockByPipe(whose: Whose): Promise<FolderLock> {
  const name = createHash("sha256").update(await realpath(whose.dir));
  try {
    const server = await listen(`\\\\.\\pipe\\fractal-tree-${name.digest("hex")}`);
    return { isStrong: true, isHeld: () => true, release: async () => void server.close() };
  } catch (error) {
    throw codeOf(error) === "EADDRINUSE" ? failures.inUse(whose) : error;
  }
}

async function lockByFile(file: string): Promise<FolderLock> {
  await writeFile(file, `${processIdentity()}\n`, { flag: "wx" });
  return { isStrong: false, isHeld: () => existsSync(file), release: () => remove(file) };
}

/** An incomplete file is stale too: if its process still writes it, that process has yet to check for our lock. */
async function removeStaleFile(whose: Whose, file: string): Promise<void> {
  const content = await readFile(file).catch((error: Error) =>
    codeOf(error) === "ENOENT" ? "" : Promise.reject(error),
  );
  if (isRunningHere(decodeText(content))) throw failures.inUse(whose, file);
  await remove(file);
}

/** A socket that no short path reaches may be in use. A copy of a folder may have a plain file in its place. */
async function removeStaleSocket(whose: Whose, entry: Dirent, shortDir: string | undefined): Promise<void> {
  const path = join(whose.dir, entry.name);
  if (entry.isFile()) return remove(path);
  if (shortDir === undefined) throw failures.inUse(whose, path);
  if (await isListening(join(shortDir, entry.name))) throw failures.inUse(whose);
  await remove(path);
}

function remove(path: string): Promise<void> {
  return retryWhileBlocked(() => rm(path, { force: true }));
}

async function listen(path: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen({ path, exclusive: true }), "listening");
  return server.unref();
}

async function isListening(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    return !["ECONNREFUSED", "ENOENT", "ENOTSOCK"].includes(codeOf(error));
  } finally {
    socket.destroy();
  }
}
