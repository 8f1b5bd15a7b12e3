/**
 * File operations that work with any name the file system allows.
 *
 * A name that is not UTF-8 is held as a string in which each byte above 0x7f is a lone surrogate, U+DC80 to U+DCFF.
 * Such a string survives JSON. Pass every path through `native` before it reaches `node:fs`.
 */
import { isUtf8 } from "node:buffer";
import { randomBytes } from "node:crypto";
import { type BigIntStats, realpathSync } from "node:fs";
import {
  chmod,
  lstat,
  lutimes,
  mkdir,
  open,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  rmdir,
  stat,
} from "node:fs/promises";
import { basename, dirname, isAbsolute, join, relative, sep } from "node:path";
import { codeOf } from "../../base/mishaps.js";
import { retryWhileBlocked } from "../../log/backup/blocked-file.js";

/** Files that are open at a time. */
const OPEN_FILES_MAX = 16;
const ESCAPED_BYTE = /([\uDC80-\uDCFF])/gu;
const ESCAPE_BASE = 0xdc00;
/** The owner may list, enter and change a folder. */
export const OWNER_ACCESS = 0o700;

export function native(path: string): string | Buffer {
  if (path.isWellFormed()) return path;
  const parts = path.split(ESCAPED_BYTE);
  return Buffer.concat(
    parts.map((part, at) => (at % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - ESCAPE_BASE))),
  );
}

function nameOf(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  return Array.from(bytes, (byte) => String.fromCharCode(byte > 0x7f ? ESCAPE_BASE + byte : byte)).join("");
}

/** A path for messages: bytes that are not UTF-8 appear as `\xfc`. */
export function printable(path: string): string {
  return path.replaceAll(ESCAPED_BYTE, (byte) => `\\x${(byte.charCodeAt(0) - ESCAPE_BASE).toString(16)}`);
}

export async function unlessMissing<Value>(operation: Promise<Value>): Promise<Value | null> {
  try {
    return await operation;
  } catch (error) {
    if (codeOf(error) === "ENOENT" || codeOf(error) === "ENOTDIR") return null;
    throw error;
  }
}

/** The names in a folder; none if it is missing. */
export async function namesIn(folder: string): Promise<readonly string[]> {
  return (await unlessMissing(readdir(native(folder), { encoding: "buffer" })))?.map(nameOf) ?? [];
}

/** Does not follow a link. Null if the path is missing. */
export function statsOf(path: string): Promise<BigIntStats | null> {
  return unlessMissing(lstat(native(path), { bigint: true }));
}

export async function isFolder(path: string): Promise<boolean> {
  return (await statsOf(path))?.isDirectory() === true;
}

export async function readLink(link: string): Promise<string> {
  return nameOf(await readlink(native(link), { encoding: "buffer" }));
}

/** The permission bits, in octal. */
export function modeOf({ mode }: BigIntStats): string {
  return (mode & 0o7777n).toString(8);
}

/** Sets the permission bits to `mode`, in octal, and those of `extra`. */
export function setMode(path: string, mode: string, extra = 0): Promise<void> {
  return chmod(native(path), Number.parseInt(mode, 8) | extra);
}

/** The modification time in microseconds, which is as precise as Node can set it. */
export function timeOf({ mtimeNs }: BigIntStats): number {
  return Number(mtimeNs / 1_000n);
}

export function setTime(path: string, microseconds: number): Promise<void> {
  // The half makes up for truncation. As a number, a time before 1970 would stand for now.
  const seconds = String((microseconds + 0.5) / 1e6);
  return lutimes(native(path), seconds, seconds);
}

/** The one name of an absolute path, as far as it exists. Synchronous, so that locks are asked for in the order of the calls. */
export function followLinks(path: string): string {
  try {
    return nameOf(realpathSync.native(native(path), { encoding: "buffer" }));
  } catch {
    return path === dirname(path) ? path : join(followLinks(dirname(path)), basename(path));
  }
}

/** `path` relative to `folder`, with `/`; null if it is outside. */
export function pathWithin(folder: string, path: string): string | null {
  const names = relative(folder, path).split(sep);
  return names[0] === ".." || isAbsolute(names.join(sep)) ? null : names.join("/");
}

/** Runs some jobs at a time. After a failure none is running any more. */
export async function forEachFile<Item>(
  items: readonly Item[],
  job: (item: Item, place: number) => Promise<unknown>,
): Promise<void> {
  const rest = items.entries();
  const work = async (): Promise<void> => {
    for (const [place, item] of rest) await job(item, place);
  };
  const ends = await Promise.allSettled(Array.from({ length: Math.min(items.length, OPEN_FILES_MAX) }, work));
  for (const end of ends) if (end.status === "rejected") throw end.reason;
}

/** Renames a file or folder. Windows rejects that while a reader, such as another stream, has one of the files open. */
export function move(from: string | Buffer, to: string | Buffer): Promise<void> {
  return process.platform === "win32" ? retryWhileBlocked(() => rename(from, to)) : rename(from, to);
}

export async function makeFolder(folder: string): Promise<void> {
  await mkdir(native(folder), { recursive: true });
}

/** Makes the file's folder, and removes empty folders that stand in its place. */
export async function makeRoomFor(file: string): Promise<void> {
  await makeFolder(dirname(file));
  if (await isFolder(file)) await removeEmpty(file);
}

async function removeEmpty(folder: string): Promise<void> {
  for (const name of await namesIn(folder))
    if (await isFolder(join(folder, name))) await removeEmpty(join(folder, name));
  await rmdir(native(folder));
}

/** Returns false if the folder stays because it is not empty. */
export async function removeIfEmpty(folder: string): Promise<boolean> {
  try {
    await unlessMissing(rmdir(native(folder)));
    return true;
  } catch (error) {
    if (codeOf(error) === "ENOTEMPTY" || codeOf(error) === "EEXIST") return false;
    throw error;
  }
}

/** Removes a file or a whole folder, also one with read-only folders in it. */
export async function removeAll(path: string): Promise<void> {
  const remove = (): Promise<void> => rm(native(path), { recursive: true, force: true, maxRetries: 3 });
  await remove().catch(() => makeWritable(path).then(remove));
}

async function makeWritable(path: string): Promise<void> {
  if (!(await isFolder(path))) return;
  await unlessMissing(chmod(native(path), OWNER_ACCESS));
  for (const name of await namesIn(path)) await makeWritable(join(path, name));
}

/**
 * Replaces a file so that a reader sees the old content or the new. Keeps its mode and owner, and writes through a link.
 * The temporary name does not contain the file's own, which may have the greatest length already.
 */
export async function writeAtomically(path: string, data: string | Uint8Array): Promise<void> {
  const file = followLinks(path);
  const temporary = native(join(dirname(file), `.${randomBytes(8).toString("hex")}.tmp`));
  const old = await unlessMissing(stat(native(file)));
  const handle = await open(temporary, "wx", old?.mode);
  try {
    try {
      await handle.writeFile(data);
      // Only a privileged process may give a file away, and some file systems have neither owners nor modes.
      if (old !== null) await handle.chown(old.uid, old.gid).catch(() => {});
      if (old !== null) await handle.chmod(old.mode).catch(() => {});
      await handle.sync();
    } finally {
      await handle.close();
    }
    await retryWhileBlocked(() => rename(temporary, native(file)));
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

/** Null if the file is missing. */
export async function readJson<Value>(file: string): Promise<Value | null> {
  const text = await unlessMissing(readFile(native(file), "utf8"));
  return text === null ? null : (JSON.parse(text) as Value);
}
