/**
 * One process at a time in a folder. Node has no `flock`; a listening socket is the other thing that the system takes away with
 * its process, however that ends, and keeps while it is stopped. Each comer listens on one of its own, then tries those of
 * others: of two that come together at least one sees the other.
 */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readdir, realpath, rm, symlink } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { codeOf } from "../../../base/mishaps.js";
import { randomId } from "../../../base/time/clock.js";

export type Unlock = () => Promise<void>;

const LOCK = /^lock-[0-9a-z]{8}$/;

/** The path of a socket has 103 bytes at most; a longer folder is reached through a link. */
const FOLDER_BYTES_MAX = 88;

/** Null if somebody else has it. `dir` is absolute. */
export async function lockFolder(dir: string): Promise<Unlock | null> {
  if (process.platform === "win32") return lockByPipe(dir);
  if (Buffer.byteLength(dir) <= FOLDER_BYTES_MAX) return lockBySocket({ dir, way: dir });
  const way = join(tmpdir(), `ft-${randomId(Math.random, 8)}`);
  await symlink(dir, way);
  return lockBySocket({ dir, way }).finally(() => rm(way));
}

async function lockBySocket({ dir, way }: { readonly dir: string; readonly way: string }): Promise<Unlock | null> {
  const own = `lock-${randomId(Math.random, 8)}`;
  const stop = await listen(join(way, own));
  const unlock = (): Promise<void> => stop().then(() => rm(join(dir, own), { force: true }));
  for (const name of await readdir(dir)) {
    if (name === own || !LOCK.test(name)) continue;
    if (await isListening(join(way, name))) return unlock().then(() => null);
    await rm(join(dir, name), { force: true });
  }
  return unlock;
}

async function lockByPipe(dir: string): Promise<Unlock | null> {
  const name = createHash("sha256").update(await realpath(dir));
  try {
    return await listen(`\\\\.\\pipe\\fractal-tree-${name.digest("hex")}`);
  } catch (error) {
    if (codeOf(error) === "EADDRINUSE") return null;
    throw error;
  }
}

async function listen(path: string): Promise<Unlock> {
  const server = createServer((socket) => socket.destroy());
  await once(server.listen({ path, exclusive: true }), "listening");
  server.unref();
  return async () => void server.close();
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
