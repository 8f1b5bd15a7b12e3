/** An attempt's own copy of the target. Any tool may work in it: what was changed is found by comparing. */
import { mkdir, unlink } from "node:fs/promises";
import { join } from "node:path";
import {
  changesBetween,
  fileAbove,
  type FileChange,
  setVersion,
  type Versions,
} from "../../../../machines/workstreams/file-changes.js";
import type { Briefing } from "../../../../machines/workstreams/requests.js";
import { WrongStateError } from "../../../errors.js";
import { readOnlyError } from "./file-access.js";
import {
  copyEntry,
  forEachFile,
  makeRoomFor,
  pathsBelow,
  prune,
  unlessMissing,
  versionOf,
  versionsOf,
  writeAtomically,
} from "./file-tree.js";
import { type Parcel, sourcesOf, type Target } from "./target.js";

export class Workspace {
  readonly folder: string;
  readonly #target: Target;
  readonly #briefing: Briefing;
  readonly #name: string;
  /** What the stream's changes are changes of. */
  #base: Versions = new Map();
  /** What was in it when it was packed last. */
  #packed: Versions = new Map();
  #parcels = 0;
  /** The parcel that the machine has with the partial result. */
  #saved: string | null;

  constructor(target: Target, { id, token }: { readonly id: string; readonly token: number }, briefing: Briefing) {
    this.#target = target;
    this.#briefing = briefing;
    this.#saved = briefing.saved;
    this.#name = `${id.replaceAll(/[^\w-]/g, "_")}-${token}`;
    this.folder = join(target.home, this.#name);
  }

  /** The target, then the files of its dependencies, then what an earlier attempt has saved. */
  open(): Promise<void> {
    return this.#target.locked("read", async () => {
      const paths = await pathsBelow(this.#target.folder, this.#target.ignore);
      const versions = new Map(paths.map((path) => [path, "unread"]));
      const saved = this.#saved === null ? [] : [await this.#target.parcel(this.#saved)];
      const parcels = [...(await this.#target.unmerged(this.#briefing.deliveries)), ...saved];
      for (const { path, after } of parcels.flatMap(({ changes }) => changes)) setVersion(versions, path, after);
      await this.#target.makeHome();
      await mkdir(this.folder, { recursive: true });
      await this.#become(versions, parcels);
      for (const { path, before } of saved.flatMap(({ changes }) => changes)) setVersion(versions, path, before);
      this.#base = versions;
    });
  }

  /** After a checkpoint: what was packed is in the target, and so is what the others did. */
  refresh(): Promise<void> {
    return this.#target.locked("read", async () => {
      const versions = await this.#scan(this.#target.folder);
      await this.#become(versions, []);
      this.#base = versions;
    });
  }

  /** Copies what was changed into a parcel, and returns its name; null if nothing was. @throws WrongStateError in a `read_only` group */
  async pack(): Promise<string | null> {
    this.#packed = await this.#scan(this.folder);
    const changes = changesBetween(this.#base, this.#packed);
    if (changes[0] === undefined) return null;
    if (this.#briefing.settings.fileAccess === "read_only") throw readOnlyError(changes[0].path);
    const name = `${this.#name}.${++this.#parcels}`;
    const files = join(this.#target.home, name, "files");
    await mkdir(files, { recursive: true });
    await forEachFile(writtenBy(changes), (path) => copyFile({ from: join(this.folder, path), to: join(files, path) }));
    await writeAtomically(join(this.#target.home, name, "changes.json"), JSON.stringify(changes));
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
    return this.#target.discard(this.#name).catch(() => {});
  }

  async #scan(folder: string): Promise<Map<string, string>> {
    return versionsOf(folder, await pathsBelow(folder, this.#target.ignore));
  }

  /** Corrects `versions` to what was really copied: others may write in the target meanwhile, and that is no change of the stream. */
  async #become(versions: Map<string, string>, parcels: readonly Parcel[]): Promise<void> {
    const [changes, sources] = [changesBetween(this.#packed, versions), sourcesOf(parcels)];
    for (const { path, before, after } of changes) {
      const clash = after === null ? null : fileAbove(versions, path);
      if (clash !== null) throw new WrongStateError(`${clash} is a file for one stream and a directory for another`);
      if (before !== null) await unlessMissing(unlink(join(this.folder, path)));
      if (after === null) await prune(this.folder, path);
    }
    await forEachFile(writtenBy(changes), async (path) => {
      const to = join(this.folder, path);
      const copying = copyFile({ from: sources.get(path) ?? join(this.#target.folder, path), to });
      await (sources.has(path) ? copying : unlessMissing(copying));
      setVersion(versions, path, await unlessMissing(versionOf(to)));
    });
  }
}

function writtenBy(changes: readonly FileChange[]): readonly string[] {
  return changes.filter(({ after }) => after !== null).map(({ path }) => path);
}

async function copyFile(way: { readonly from: string; readonly to: string }): Promise<void> {
  await makeRoomFor(way.to);
  await copyEntry(way);
}
