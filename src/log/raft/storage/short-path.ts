/** Finds a path to a folder that is short enough for a Unix socket in it. Node cuts a longer one off without an error. */
import { existsSync } from "node:fs";
import { open, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { randomId } from "../../../base/time/clock.js";

/** The path leads to the folder until it is disposed. */
export interface ShortPath extends AsyncDisposable {
  readonly path: string;
}

/** A socket's path has at most 107 bytes on Linux and 103 elsewhere. The name of a lock takes 14 of them. */
const FOLDER_BYTES_MAX = process.platform === "linux" ? 93 : 89;

/** Returns null if there is none. `dir` is absolute. */
export async function shortPathTo(dir: string): Promise<ShortPath | null> {
  return (
    ifShort(dir) ?? (await throughLink(dir)) ?? (await throughDescriptor(dir)) ?? ifShort(`./${relative(".", dir)}`)
  );
}

function ifShort(path: string): ShortPath | null {
  return Buffer.byteLength(path) <= FOLDER_BYTES_MAX ? { path, [Symbol.asyncDispose]: async () => {} } : null;
}

async function throughLink(dir: string): Promise<ShortPath | null> {
  const path = join(tmpdir(), `ft-${randomId(Math.random, 8)}`);
  if (ifShort(path) === null) return null;
  try {
    await symlink(dir, path);
    return { path, [Symbol.asyncDispose]: () => rm(path, { force: true }) };
  } catch {
    return null;
  }
}

async function throughDescriptor(dir: string): Promise<ShortPath | null> {
  if (!existsSync("/proc/self/fd")) return null;
  const folder = await open(dir, "r");
  return { path: `/proc/self/fd/${folder.fd}`, [Symbol.asyncDispose]: () => folder.close() };
}
