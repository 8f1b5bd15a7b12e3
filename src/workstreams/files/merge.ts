/** Prepares a merge: compares the streams' changes with the target, and fills a draft for `Commits`. */
import { constants } from "node:fs";
import { access, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  type FileConflict,
  foldersAbove,
  planFolders,
  planMerge,
  setVersion,
} from "../../../machines/workstreams/file-changes.js";
import { WrongStateError } from "../../base/errors.js";
import type { Commit } from "./commit.js";
import { forEachFile, isFolder, modeOf, native, printable, statsOf } from "./file-system.js";
import { copyEntry, listBelow, Listing, UNREAD, versionOf } from "./file-tree.js";
import type { IgnoreRules } from "./ignore-rules.js";
import { type Changes, type Parcel, sourcesOf } from "./parcel.js";

export interface MergeInput {
  readonly target: string;
  readonly rules: IgnoreRules;
  readonly parcels: readonly (Parcel & { readonly stream: string })[];
  /** Which stream changed each path last, in earlier merges. */
  readonly authors: ReadonlyMap<string, string>;
  readonly lastWins: boolean;
}

export interface PlannedMerge extends Changes {
  readonly authors: ReadonlyMap<string, string>;
  /** One for each path, which is printable. */
  readonly conflicts: readonly FileConflict[];
}

export async function plan(input: MergeInput): Promise<PlannedMerge> {
  const { parcels, authors, lastWins } = input;
  const present = await listAffected(input);
  const files = planMerge({ target: present.files, authors, deliveries: parcels, lastWins });
  const merged = new Map(present.files);
  for (const { path, after } of files.changes) setVersion(merged, path, after);
  const deliveries = parcels.map(({ stream, folders: changes }) => ({ stream, changes }));
  const folders = planFolders({ target: present.folders, files: merged, authors: files.authors, deliveries, lastWins });
  const conflicts = new Map<string, FileConflict>();
  for (const { path, streams } of [...files.conflicts, ...folders.conflicts])
    if (!conflicts.has(path)) conflicts.set(path, { path: printable(path), streams });
  return {
    changes: files.changes,
    folders: folders.changes,
    touches: parcels.flatMap(({ touches }) => touches).filter(({ path, version }) => merged.get(path) === version),
    authors: folders.authors,
    conflicts: [...conflicts.values()],
  };
}

/** Lists the changed paths, the folders above them, and what is in a folder that is to become a file. */
async function listAffected({ target, rules, parcels }: MergeInput): Promise<Listing> {
  const listing = new Listing();
  const files = new Set(parcels.flatMap(({ changes, touches }) => [...changes, ...touches].map(({ path }) => path)));
  const folders = parcels.flatMap((parcel) => parcel.folders.map(({ path }) => path));
  for (const path of new Set([...files, ...folders].flatMap((each) => foldersAbove(each).concat(each)))) {
    // Below a link there is nothing of the target.
    const stats = !path.includes("/") || listing.folders.has(dirname(path)) ? await statsOf(join(target, path)) : null;
    if (stats?.isDirectory() === true) listing.folders.set(path, modeOf(stats));
    else if (stats !== null) listing.files.set(path, UNREAD);
  }
  const changed = [...files].filter((path) => listing.files.has(path));
  await forEachFile(changed, async (path) => listing.files.set(path, (await versionOf(target, path)) ?? UNREAD));
  for (const folder of [...files].filter((path) => listing.folders.has(path))) {
    await rules.covers(folder, { isFolder: true });
    for (const path of (await listBelow(target, rules, folder)).files.keys())
      if (!listing.files.has(path)) listing.files.set(path, UNREAD);
  }
  return listing;
}

/** Copies the new files into the draft. Whatever would stop the commit half way is found here. */
export async function stage(
  draft: string,
  { changes, folders, touches }: PlannedMerge,
  { target, parcels }: MergeInput,
): Promise<Commit> {
  const sources = sourcesOf(parcels);
  const changedFolders = new Set(folders.map(({ path }) => join(target, path)));
  const { dev } = await stat(draft);
  await forEachFile([...changes, ...folders], async ({ path, before, after }, place) => {
    const isModeChange = place >= changes.length && before !== null && after !== null;
    if (isModeChange) return checkOwner(target, path);
    let above = dirname(join(target, path));
    while (above !== target && !(await isFolder(above))) above = dirname(above);
    if (!changedFolders.has(above)) await access(native(above), constants.W_OK);
    if ((await stat(native(above))).dev !== dev)
      throw new WrongStateError(
        `${printable(path)} is on another file system than the target, and cannot be replaced atomically`,
      );
  });
  await forEachFile(changes, async ({ path, after }, place) => {
    if (after === null) return;
    await checkReplaceable(target, path, sources);
    await copyEntry(sources.get(path) ?? "", join(draft, String(place)));
  });
  return { steps: changes.map(({ path, after }) => ({ path, isDeletion: after === null })), folders, touches };
}

async function checkOwner(target: string, path: string): Promise<void> {
  const user = process.geteuid?.() ?? 0;
  if (user === 0 || (await stat(native(join(target, path)))).uid === user) return;
  throw new WrongStateError(`the mode of ${printable(path)} cannot be changed: the folder belongs to another user`);
}

async function checkReplaceable(target: string, path: string, changed: ReadonlyMap<string, string>): Promise<void> {
  // A link on the way is about to be replaced, and what it leads to stays as it is.
  for (const each of foldersAbove(path).concat(path)) if (!(await isFolder(join(target, each)))) return;
  const { files, specialFiles } = await listBelow(target, null, path);
  const kept = [...files.keys(), ...specialFiles].find((each) => !changed.has(each));
  if (kept === undefined) return;
  throw new WrongStateError(`${printable(path)} cannot become a file: it holds ${printable(kept)}, which is ignored`);
}
