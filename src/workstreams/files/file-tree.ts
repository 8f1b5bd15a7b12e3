/** Lists, compares and copies what is below a folder. */
import { createHash } from "node:crypto";
import { constants, createReadStream } from "node:fs";
import { copyFile, readFile, symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { setVersion } from "../../../machines/workstreams/file-changes.js";
import {
  forEachFile,
  modeOf,
  namesIn,
  native,
  readLink,
  setTime,
  statsOf,
  timeOf,
  unlessMissing,
} from "./file-system.js";
import type { IgnoreRules } from "./ignore-rules.js";

/** Larger files are hashed in parts. */
const WHOLE_BYTES_MAX = 262_144;
const LINK = "link ";

/** The version of a file that is known to exist, but was not hashed. */
export const UNREAD = "unread";

/** The content of a folder. Paths are relative, with `/`. */
export class Listing {
  /** Files and links, each with its version. */
  readonly files = new Map<string, string>();
  /** Each with its mode, and after the folder that contains it. */
  readonly folders = new Map<string, string>();
  /** Modification times, in microseconds. */
  readonly times = new Map<string, number>();
  /** Sockets, pipes and devices. */
  readonly specialFiles: string[] = [];
  /** The ignored `node_modules` folders. */
  readonly packageFolders: string[] = [];
}

/** Translates the destination of the link at `path` when it crosses between the target and a workspace. */
export type LinkTranslation = (path: string, destination: string) => string;

const UNCHANGED: LinkTranslation = (_, destination) => destination;

/** Lists everything below `top`, or below its subfolder `below`, without hashing. */
export async function listBelow(top: string, rules: IgnoreRules | null, below = ""): Promise<Listing> {
  const listing = new Listing();
  const prefixes = [below === "" ? "" : `${below}/`];
  for (const prefix of prefixes) {
    await rules?.enter(prefix);
    const paths = (await namesIn(join(top, prefix))).map((name) => prefix + name);
    const allStats = await Promise.all(paths.map((path) => statsOf(join(top, path))));
    for (const [place, path] of paths.entries()) {
      const stats = allStats[place] ?? null;
      if (stats === null) continue;
      if (basename(path) === "node_modules") listing.packageFolders.push(path);
      if (rules?.matches(path, { isFolder: stats.isDirectory() }) === true) continue;
      listing.times.set(path, timeOf(stats));
      if (stats.isFile() || stats.isSymbolicLink()) listing.files.set(path, UNREAD);
      else if (!stats.isDirectory()) listing.specialFiles.push(path);
      else {
        listing.folders.set(path, modeOf(stats));
        prefixes.push(`${path}/`);
      }
    }
  }
  return listing;
}

/** Lists and hashes everything below `top`. */
export async function scan(top: string, rules: IgnoreRules, translate = UNCHANGED): Promise<Listing> {
  const listing = await listBelow(top, rules);
  await forEachFile([...listing.files.keys()], async (path) =>
    setVersion(listing.files, path, await versionOf(top, path, translate)),
  );
  return listing;
}

/** Null for what is missing, or neither file nor link. */
export async function versionOf(top: string, path: string, translate = UNCHANGED): Promise<string | null> {
  const file = join(top, path);
  const read = async (): Promise<string | null> => {
    const [stats, hash] = [await statsOf(file), createHash("sha256")];
    if (stats?.isSymbolicLink() === true) return LINK + translate(path, await readLink(file));
    if (stats?.isFile() !== true) return null;
    if (stats.size <= WHOLE_BYTES_MAX) hash.update(await readFile(native(file)));
    else for await (const part of createReadStream(native(file))) hash.update(part as Uint8Array);
    return `${modeOf(stats)} ${hash.digest("base64")}`;
  };
  return unlessMissing(read());
}

/** Copies a file or a link with its mode and time. File systems that can share the blocks do. */
export async function copyEntry(
  from: string,
  to: string,
  translate = (destination: string) => destination,
): Promise<void> {
  const stats = await statsOf(from);
  if (stats?.isSymbolicLink() === true) await symlink(native(translate(await readLink(from))), native(to));
  // For a missing file this throws, with its name.
  else if (stats === null || stats.isFile()) await copyFile(native(from), native(to), constants.COPYFILE_FICLONE);
  else return;
  if (stats !== null) await setTime(to, timeOf(stats));
}
