/**
 * A parcel is what a stream has saved or handed in, in a folder of its own:
 *
 *   changes.json   the changes of files and links
 *   details.json   the changes of folders and times; parcels of format 1 have none
 *   files/         the new content
 */
import { writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type FileChange, foldersAbove, type Versions } from "../../../machines/workstreams/file-changes.js";
import { WrongStateError } from "../../base/errors.js";
import { forEachFile, makeFolder, OWNER_ACCESS, readJson, setMode } from "./file-system.js";
import { copyEntry, type LinkTranslation } from "./file-tree.js";
import { flush } from "./flush.js";

/** A file of which only the modification time has changed. */
export interface Touch {
  readonly path: string;
  readonly version: string;
  readonly time: number;
}

interface Details {
  /** As `planFolders` takes them. */
  readonly folders: readonly FileChange[];
  readonly touches: readonly Touch[];
}

export interface Changes extends Details {
  readonly changes: readonly FileChange[];
}

export interface Parcel extends Changes {
  readonly name: string;
  /** The folder with the changed files. */
  readonly files: string;
}

interface Source {
  readonly folder: string;
  readonly modes: Versions;
  readonly translate: LinkTranslation;
}

/** Resolves once the parcel is on the disk, because the log will count on it. */
export async function writeParcel(parcel: string, { changes, ...details }: Changes, source: Source): Promise<void> {
  const [files, written] = [join(parcel, "files"), writtenBy(changes)];
  await makeFolder(files);
  const folders = new Set(written.flatMap(foldersAbove));
  for (const folder of folders) {
    await makeFolder(join(files, folder));
    // What a private folder protects stays private here.
    await setMode(join(files, folder), source.modes.get(folder) ?? "", OWNER_ACCESS);
  }
  await forEachFile(written, (path) =>
    copyEntry(join(source.folder, path), join(files, path), (link) => source.translate(path, link)),
  );
  await writeFile(join(parcel, "details.json"), JSON.stringify(details));
  await writeFile(join(parcel, "changes.json"), JSON.stringify(changes));
  const content = [...written, ...folders].map((path) => join(files, path));
  const lists = ["details.json", "changes.json"].map((name) => join(parcel, name));
  await flush([...content, files, ...lists, parcel, ...foldersUpToTarget(parcel)]);
}

/** The group's folder and the folder of all groups may be as new as the parcel. */
function foldersUpToTarget(parcel: string): readonly string[] {
  const home = dirname(parcel);
  return [home, dirname(home), dirname(dirname(home))];
}

export async function readParcel(parcel: string): Promise<Parcel> {
  const changes = await readJson<readonly FileChange[]>(join(parcel, "changes.json"));
  if (changes === null) throw new WrongStateError(`the saved files of a stream are missing: ${parcel}`);
  const details = (await readJson<Details>(join(parcel, "details.json"))) ?? impliedBy(changes);
  return { ...details, changes, name: basename(parcel), files: join(parcel, "files") };
}

/** In format 1, a folder goes with its last file. */
function impliedBy(changes: readonly FileChange[]): Details {
  const emptied = new Set(changes.flatMap(({ path, after }) => (after === null ? foldersAbove(path) : [])));
  return { folders: Array.from(emptied, (path) => ({ path, before: null, after: null })), touches: [] };
}

export function writtenBy(changes: readonly FileChange[]): readonly string[] {
  return changes.filter(({ after }) => after !== null).map(({ path }) => path);
}

/** Where the latest version of each changed path lies. */
export function sourcesOf(parcels: readonly Parcel[]): ReadonlyMap<string, string> {
  return new Map(
    parcels.flatMap(({ changes, files }) => changes.map(({ path }) => [path, join(files, path)] as const)),
  );
}
