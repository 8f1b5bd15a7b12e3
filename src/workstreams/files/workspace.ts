/** An attempt's own copy of the target. Any tool may work in it: what was changed is found by comparing. */
import { unlink } from "node:fs/promises";
import { join } from "node:path";
import {
  changesBetween,
  conflictsAmong,
  fileAbove,
  type FileChange,
  type FileConflict,
  foldersAbove,
  setVersion,
} from "../../../machines/workstreams/file-changes.js";
import type { Briefing } from "../../../machines/workstreams/requests.js";
import { WrongStateError } from "../../base/errors.js";
import { finalError, readOnlyError } from "./file-access.js";
import {
  forEachFile,
  makeFolder,
  makeRoomFor,
  modeOf,
  native,
  OWNER_ACCESS,
  printable,
  removeIfEmpty,
  setMode,
  setTime,
  statsOf,
  timeOf,
  unlessMissing,
} from "./file-system.js";
import { copyEntry, listBelow, Listing, scan, UNREAD, versionOf } from "./file-tree.js";
import { markOwner, OWNER_SUFFIX } from "./leftovers.js";
import { Links } from "./links.js";
import { linkPackages } from "./packages.js";
import { type Changes, type Parcel, sourcesOf, type Touch, writeParcel, writtenBy } from "./parcel.js";
import type { Target } from "./target.js";

/** Of a folder that a parcel of format 1 implies. */
const DEFAULT_FOLDER_MODE = "755";

export class Workspace {
  readonly folder: string;
  /** The files that two dependencies have changed. The workspace has the second stream's version of each. */
  conflicts: readonly FileConflict[] = [];
  readonly #target: Target;
  readonly #briefing: Briefing;
  readonly #name: string;
  readonly #links: Links;
  /** What the stream's changes are changes of. */
  #base = new Listing();
  /** What was in it when it was packed last. */
  #packed = new Listing();
  #parcels = 0;
  /** The parcel that the machine has with the partial result. */
  #saved: string | null;

  constructor(target: Target, { id, token }: { readonly id: string; readonly token: number }, briefing: Briefing) {
    this.#target = target;
    this.#briefing = briefing;
    this.#saved = briefing.saved;
    this.#name = `${id.replaceAll(/[^\w-]/g, "_")}-${token}`;
    this.folder = join(target.home, this.#name);
    this.#links = new Links(target.folder, this.folder);
  }

  /** The target, then the files of its dependencies, then what an earlier attempt has saved. */
  open(): Promise<void> {
    return this.#target.locked("read", async () => {
      await this.#target.makeHome(this.#briefing.logProcess);
      const listing = await listBelow(this.#target.folder, this.#target.rules);
      const saved = this.#saved === null ? [] : [await this.#target.parcel(this.#saved)];
      const delivered = await this.#target.unmerged(this.#briefing.deliveries);
      this.conflicts = conflictsAmong(delivered).map(({ path, streams }) => ({ path: printable(path), streams }));
      const parcels = [...delivered, ...saved];
      for (const parcel of parcels) apply(listing, parcel);
      await markOwner(this.folder);
      await makeFolder(this.folder);
      await this.#become(listing, parcels);
      for (const parcel of saved) revert(listing, parcel);
      this.#base = listing;
    });
  }

  /** After a checkpoint: what was packed is in the target, and so is what the others did. */
  refresh(): Promise<void> {
    return this.#target.locked("read", async () => {
      const listing = await scan(this.#target.folder, this.#target.rules);
      await this.#become(listing, []);
      this.#base = listing;
    });
  }

  /** Whether a file at this path would be left out of the merge. */
  ignores(path: string): Promise<boolean> {
    return this.#target.rules.covers(path, { isFolder: false });
  }

  /**
   * Copies what was changed into a parcel, and returns its name; null if nothing was.
   *
   * @throws WrongStateError in a `read_only` group, and for what cannot be merged
   */
  async pack({ isLast }: { readonly isLast: boolean }): Promise<string | null> {
    // To a scan, a missing folder looks like one in which everything was deleted.
    if ((await statsOf(this.folder)) === null) throw new WrongStateError(`the workspace ${this.folder} was removed`);
    this.#packed = await scan(this.folder, this.#target.rules, this.#links.toTarget);
    const changes = await this.#changes();
    if (this.#briefing.settings.fileAccess === "read_only") {
      if (changes.changes[0] === undefined) return null;
      throw readOnlyError(printable(changes.changes[0].path));
    }
    // Until the handler returns, one of its tools may be using a socket.
    const [special] = isLast ? this.#packed.specialFiles : [];
    if (special !== undefined)
      throw finalError(
        `${printable(special)} is a socket, pipe or device, and cannot be merged; delete it or add it to ignore`,
      );
    if (changes.changes.length + changes.folders.length + changes.touches.length === 0) return null;
    const name = `${this.#name}.${++this.#parcels}`;
    const source = { folder: this.folder, modes: this.#packed.folders, translate: this.#links.toTarget };
    await writeParcel(join(this.#target.home, name), changes, source);
    return name;
  }

  /** The machine has another parcel as the saved one, or none: the one before is of no use. */
  async supersede(saved: string | null): Promise<void> {
    if (this.#saved !== null) await this.#target.discard(this.#saved);
    this.#saved = saved;
  }

  /** What was packed last is going to be merged: later changes are changes of that. */
  handOver(): Promise<void> {
    this.#base = this.#packed;
    return this.supersede(null);
  }

  /** What cannot be removed now, as a handler that ignores its signal still writes there, goes with the group. */
  close(): Promise<void> {
    return this.#target
      .discard(this.#name)
      .then(() => this.#target.discard(this.#name + OWNER_SUFFIX))
      .catch(() => {});
  }

  async #changes(): Promise<Changes> {
    const [base, now] = [this.#base, this.#packed];
    const changes = await this.#unlessIgnored(changesBetween(base.files, now.files), { isFolder: false });
    const changed = await this.#unlessIgnored(changesBetween(base.folders, now.folders), { isFolder: true });
    const needed = [...new Set(writtenBy([...changes, ...changed]).flatMap(foldersAbove))]
      .map((path) => ({ path, before: base.folders.get(path) ?? null, after: now.folders.get(path) ?? null }))
      .filter(({ before, after }) => before === after);
    const touches = Array.from(now.files).flatMap(([path, version]): Touch[] => {
      const time = now.times.get(path) ?? 0;
      return base.files.get(path) === version && base.times.get(path) !== time ? [{ path, version, time }] : [];
    });
    return { changes, folders: [...changed, ...needed], touches };
  }

  /** A dependency's file that a newer `.gitignore` matches is missing from the scan, but was not deleted. */
  async #unlessIgnored(
    changes: readonly FileChange[],
    kind: { readonly isFolder: boolean },
  ): Promise<readonly FileChange[]> {
    const kept = [];
    for (const change of changes)
      if (change.after !== null || !(await this.#target.rules.covers(change.path, kind))) kept.push(change);
    return kept;
  }

  /** Corrects `wanted` to what was really copied: others may write in the target meanwhile, and that is no change of the stream. */
  async #become(wanted: Listing, parcels: readonly Parcel[]): Promise<void> {
    const changes = changesBetween(this.#packed.files, wanted.files);
    for (const path of [...writtenBy(changes), ...Array.from(wanted.folders.keys(), (folder) => `${folder}/`)]) {
      const clash = fileAbove(wanted.files, path);
      if (clash !== null)
        throw new WrongStateError(`${printable(clash)} is a file for one stream and a directory for another`);
    }
    await this.#clear(changes, wanted);
    for (const [path, mode] of wanted.folders) {
      await makeFolder(join(this.folder, path));
      await setMode(join(this.folder, path), mode, OWNER_ACCESS);
    }
    const [sources, written] = [sourcesOf(parcels), new Set(writtenBy(changes))];
    await forEachFile([...written], (path) => this.#copy(path, sources.get(path), wanted));
    const retimed = [...wanted.files.keys()].filter(
      (path) => !written.has(path) && wanted.times.get(path) !== this.#packed.times.get(path),
    );
    await forEachFile(retimed, (path) => this.#retime(path, wanted));
    const { folder: target, rules } = this.#target;
    await linkPackages({ target, rules, workspace: this.folder }, wanted.packageFolders);
    await this.#finishFolders(wanted);
  }

  /** Removes the files that change, and the folders that go. */
  async #clear(changes: readonly FileChange[], wanted: Listing): Promise<void> {
    const { folders } = this.#packed;
    await forEachFile([...folders], ([path, mode]) =>
      unlessMissing(setMode(join(this.folder, path), mode, OWNER_ACCESS)),
    );
    for (const { path, before } of changes)
      if (before !== null) await unlessMissing(unlink(native(join(this.folder, path))));
    for (const [path, mode] of [...folders].toReversed()) {
      const isKept = wanted.folders.has(path) || !(await removeIfEmpty(join(this.folder, path)));
      if (isKept && !wanted.folders.has(path)) wanted.folders.set(path, mode);
    }
  }

  async #copy(path: string, source: string | undefined, wanted: Listing): Promise<void> {
    const to = join(this.folder, path);
    await makeRoomFor(to);
    const copying = copyEntry(source ?? join(this.#target.folder, path), to, (link) =>
      this.#links.toWorkspace(path, link),
    );
    await (source === undefined ? unlessMissing(copying) : copying);
    setVersion(wanted.files, path, await versionOf(this.folder, path, this.#links.toTarget));
    await this.#retime(path, wanted);
  }

  /** The file system may keep a time less precisely than it is given. */
  async #retime(path: string, wanted: Listing): Promise<void> {
    const [file, time] = [join(this.folder, path), wanted.times.get(path)];
    let stats = await statsOf(file);
    if (stats !== null && time !== undefined && time !== timeOf(stats))
      stats = await setTime(file, time).then(() => statsOf(file));
    if (stats !== null) wanted.times.set(path, timeOf(stats));
  }

  /** Last, and the innermost first: a change within a folder sets its time, and may need its write permission. */
  async #finishFolders({ folders, times }: Listing): Promise<void> {
    for (const [path, mode] of [...folders].toSorted(([one], [other]) => other.length - one.length)) {
      const [folder, time] = [join(this.folder, path), times.get(path)];
      if (time !== undefined) await setTime(folder, time);
      await setMode(folder, mode);
      // The system may drop a bit that this user cannot set.
      const stats = await statsOf(folder);
      if (stats !== null) folders.set(path, modeOf(stats));
    }
  }
}

function apply({ files, folders, times }: Listing, parcel: Parcel): void {
  for (const { path, after } of parcel.changes) {
    setVersion(files, path, after);
    times.delete(path);
  }
  for (const { path, time, version } of parcel.touches)
    if ([version, UNREAD].includes(files.get(path) ?? "")) times.set(path, time);
  const modes = new Map(folders);
  for (const { path, before, after } of parcel.folders)
    if (before !== after || after === null || !folders.has(path)) setVersion(folders, path, after);
  // A deleted folder stays for what others have put into it.
  for (const path of [...files.keys(), ...folders.keys()].flatMap(foldersAbove))
    if (!folders.has(path)) folders.set(path, modes.get(path) ?? DEFAULT_FOLDER_MODE);
}

/** What an earlier attempt has saved is a change of this attempt, too. */
function revert({ files, folders, times }: Listing, parcel: Parcel): void {
  for (const { path, before } of parcel.changes) setVersion(files, path, before);
  for (const { path, before, after } of parcel.folders) if (before !== after) setVersion(folders, path, before);
  for (const { path } of parcel.touches) times.delete(path);
}
