/** Files and symbolic links below a directory, each by its version. As in Git, a directory is only there for what is in it. */
import { createHash } from "node:crypto";
import { constants, createReadStream, realpathSync } from "node:fs";
import { copyFile, lstat, mkdir, readdir, readFile, readlink, rmdir, symlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { setVersion } from "../../../../machines/workstreams/file-changes.js";
import { codeOf } from "../../../mishaps.js";

/** Larger files are hashed in parts. */
const WHOLE_BYTES_MAX = 262_144;
/** Files that are open at a time. */
const OPEN_FILES_MAX = 16;

export async function unlessMissing<Value>(operation: Promise<Value>): Promise<Value | null> {
  try {
    return await operation;
  } catch (error) {
    if (codeOf(error) === "ENOENT" || codeOf(error) === "ENOTDIR") return null;
    throw error;
  }
}

/** The one name of an absolute path, as far as it exists. Synchronous, so that locks are asked for in the order of the calls. */
export function followLinks(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return path === dirname(path) ? path : join(followLinks(dirname(path)), basename(path));
  }
}

/** Some at a time. After a failure nothing is under way any more. */
export async function forEachFile<Item>(
  items: readonly Item[],
  job: (item: Item, place: number) => Promise<unknown>,
): Promise<void> {
  const rest = items.entries();
  const work = async (): Promise<void> => {
    for (const [place, item] of rest) await job(item, place);
  };
  const ends = await Promise.allSettled(Array.from({ length: OPEN_FILES_MAX }, work));
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}

/** Relative, with `/`. */
export async function pathsBelow(folder: string, ignore: readonly string[]): Promise<readonly string[]> {
  const [paths, prefixes]: [string[], string[]] = [[], [""]];
  for (const prefix of prefixes) {
    const reading = readdir(join(folder, prefix), { withFileTypes: true });
    for (const entry of (await (prefix === "" ? reading : unlessMissing(reading))) ?? []) {
      if (ignore.includes(entry.name)) continue;
      if (entry.isDirectory()) prefixes.push(`${prefix}${entry.name}/`);
      else paths.push(prefix + entry.name);
    }
  }
  return paths;
}

/** In the order of the paths, without those that are gone meanwhile. */
export async function versionsOf(folder: string, paths: readonly string[]): Promise<Map<string, string>> {
  const versions = new Map(paths.map((path) => [path, ""]));
  await forEachFile(paths, async (path) =>
    setVersion(versions, path, await unlessMissing(versionOf(join(folder, path)))),
  );
  return versions;
}

/** Null for what is neither file nor link, such as a socket. */
export async function versionOf(file: string): Promise<string | null> {
  const [stats, hash] = [await lstat(file), createHash("sha256")];
  if (stats.isSymbolicLink()) return `link ${await readlink(file)}`;
  if (!stats.isFile()) return null;
  if (stats.size <= WHOLE_BYTES_MAX) hash.update(await readFile(file));
  else for await (const part of createReadStream(file)) hash.update(part as Uint8Array);
  return `${(stats.mode & 0o777).toString(8)} ${hash.digest("base64")}`;
}

/** With its mode; a link stays a link, and a socket or a pipe is left out. File systems that can share the blocks do. */
export async function copyEntry({ from, to }: { readonly from: string; readonly to: string }): Promise<void> {
  const stats = await lstat(from);
  if (stats.isSymbolicLink()) await symlink(await readlink(from), to);
  else if (stats.isFile()) await copyFile(from, to, constants.COPYFILE_FICLONE);
}

/** Makes the file's directory, and removes empty directories that stand in its place. */
export async function makeRoomFor(file: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  if (await isFolder(file)) await removeEmpty(file);
}

export async function isFolder(path: string): Promise<boolean> {
  return (await unlessMissing(lstat(path)))?.isDirectory() === true;
}

async function removeEmpty(folder: string): Promise<void> {
  for (const name of await readdir(folder))
    if (await isFolder(join(folder, name))) await removeEmpty(join(folder, name));
  await rmdir(folder);
}

/** Removes the directories above a deleted path as far as they are empty. */
export async function prune(folder: string, path: string): Promise<void> {
  try {
    for (let above = dirname(path); above !== "."; above = dirname(above)) await rmdir(join(folder, above));
  } catch {
    // Something else is in it.
  }
}

/** Whoever reads the file sees the old content or the new. */
export async function writeAtomically(file: string, data: string | Uint8Array): Promise<void> {
  const { default: write } = await import("write-file-atomic");
  await write(file, typeof data === "string" ? data : Buffer.from(data.buffer, data.byteOffset, data.byteLength));
}

export async function readJson(file: string): Promise<unknown> {
  return JSON.parse(await readFile(file, "utf8"));
}
