/**
 * The directory that a group changes. What the group keeps on disk lies in it, on the same file system:
 *
 *   .workstreams/<group>/<stream>-<token>/      the workspace of an attempt
 *   .workstreams/<group>/<stream>-<token>.<n>/  what it has saved or handed in: changes.json, and the changed files below files/
 *   .workstreams/<group>/ledger.json            what is merged; it changes together with the target
 */
import { constants } from "node:fs";
import { access, mkdir, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  type FileChange,
  type FileConflict,
  type MergePlan,
  planMerge,
} from "../../../../machines/workstreams/file-changes.js";
import type { Delivery, GroupSettings } from "../../../../machines/workstreams/requests.js";
import { InvalidOptionError, WrongStateError } from "../../../errors.js";
import type { HeldLock } from "../../locks/held-lock.js";
import type { Locks } from "../../locks/locks.js";
import { Commits, type CommitStep } from "./commit.js";
import {
  copyEntry,
  followLinks,
  forEachFile,
  isFolder,
  pathsBelow,
  prune,
  readJson,
  unlessMissing,
  versionsOf,
} from "./file-tree.js";

export const OWN_FOLDER = ".workstreams";

interface TargetPort {
  readonly locks: Locks;
  readonly group: string;
  readonly settings: GroupSettings & { readonly target: string };
  /** Ends the wait for the lock. */
  readonly signal: AbortSignal;
}

interface Ledger {
  readonly merged: readonly string[];
  readonly authors: readonly (readonly [path: string, stream: string])[];
}

/** A delivery as it lies on disk. */
export interface Parcel {
  readonly name: string;
  readonly changes: readonly FileChange[];
  /** The directory with the changed files. */
  readonly files: string;
}

export class Target {
  readonly folder: string;
  /** The group's own directory. */
  readonly home: string;
  readonly ignore: readonly string[];
  readonly #port: TargetPort;
  readonly #commits: Commits;
  readonly #ledger: string;

  constructor(port: TargetPort) {
    this.#port = port;
    this.folder = followLinks(port.settings.target);
    this.home = join(this.folder, OWN_FOLDER, port.group);
    this.ignore = [...port.settings.ignore, OWN_FOLDER];
    this.#commits = new Commits(join(this.folder, OWN_FOLDER));
    this.#ledger = join(OWN_FOLDER, port.group, "ledger.json");
  }

  /** No merge of any group is under way or half done while the job runs. */
  async locked<Value>(mode: "read" | "write", job: (held: HeldLock) => Promise<Value>): Promise<Value> {
    const { locks, signal } = this.#port;
    await using held = await locks.acquire(`workstreams:${this.folder.slice(-200)}`, { mode, signal });
    if (mode === "write") await this.#commits.recover(held.token);
    else if (await this.#commits.hasLeftovers(held.token))
      return await held.release().then(() => this.locked("write", job));
    return await job(held);
  }

  /** Git would otherwise find the target's repository above a workspace, and `git reset` there would change the target. */
  async makeHome(): Promise<void> {
    await mkdir(this.home, { recursive: true });
    await writeFile(join(this.home, ".git"), "gitdir: (a workspace has no repository)\n");
    // Not `*`: tools that heed ignore files above them would skip every file of a workspace.
    await writeFile(join(this.home, ".gitignore"), "/*\n");
  }

  async parcel(name: string): Promise<Parcel> {
    const changes = (await readJson(join(this.home, name, "changes.json"))) as readonly FileChange[];
    return { name, changes, files: join(this.home, name, "files") };
  }

  /** Those that are not in the target yet. To be asked under the lock. */
  async unmerged(deliveries: readonly Delivery[]): Promise<readonly (Parcel & { readonly stream: string })[]> {
    const { merged } = await this.#readLedger();
    const rest = deliveries.filter(({ changes }) => !merged.includes(changes));
    return Promise.all(rest.map(async ({ stream, changes }) => Object.assign(await this.parcel(changes), { stream })));
  }

  /** Moves all the files in, or none if there is a conflict. May be repeated. */
  async merge(deliveries: readonly Delivery[]): Promise<readonly FileConflict[]> {
    let conflicts: readonly FileConflict[] = [];
    const gather = async (held: HeldLock, draft: string): Promise<readonly CommitStep[]> => {
      // The draft is there while the lock is certainly ours: so the next holder will find it (FC2).
      held.signal.throwIfAborted();
      const parcels = await this.unmerged(deliveries);
      const plan = await this.#plan(parcels);
      conflicts = plan.conflicts;
      return conflicts.length > 0 ? [] : this.#stage(draft, plan, parcels);
    };
    if (deliveries.length === 0) return conflicts;
    await this.locked("write", async (held) => {
      await this.#commits.make(held.token, (draft) => gather(held, draft));
      if (conflicts.length === 0) await forEachFile(deliveries, ({ changes }) => this.discard(changes));
    });
    return conflicts;
  }

  /** Removes a parcel or a workspace. */
  discard(name: string): Promise<void> {
    return rm(join(this.home, name), { recursive: true, force: true, maxRetries: 3 });
  }

  /** Removes all that the group has on disk. */
  tidy(): Promise<void> {
    return this.locked("write", async () => {
      await this.discard("");
      await prune(this.folder, dirname(this.#ledger));
    });
  }

  async #readLedger(): Promise<Ledger> {
    return (
      ((await unlessMissing(readJson(join(this.folder, this.#ledger)))) as Ledger | null) ?? { merged: [], authors: [] }
    );
  }

  /** Only the files that were changed are read; of the others it is enough to know that they are there. */
  async #plan(deliveries: readonly (Parcel & { readonly stream: string })[]): Promise<MergePlan> {
    const changed = new Set(deliveries.flatMap(({ changes }) => changes.map(({ path }) => path)));
    const paths = await pathsBelow(this.folder, this.ignore);
    const versions = await versionsOf(
      this.folder,
      paths.filter((path) => changed.has(path)),
    );
    const target = new Map(paths.map((path) => [path, versions.get(path) ?? "unread"]));
    const authors = new Map((await this.#readLedger()).authors);
    return planMerge({ target, authors, deliveries, lastWins: this.#port.settings.fileAccess === "shared_write" });
  }

  async #stage(
    draft: string,
    { changes, authors }: MergePlan,
    parcels: readonly Parcel[],
  ): Promise<readonly CommitStep[]> {
    const sources = sourcesOf(parcels);
    await forEachFile(changes, async ({ path, after }, place) => {
      await this.#checkWay(path, sources);
      if (after !== null) await copyEntry({ from: sources.get(path) ?? "", to: join(draft, String(place)) });
    });
    const merged = [...(await this.#readLedger()).merged, ...parcels.map(({ name }) => name)];
    await writeFile(
      join(draft, String(changes.length)),
      JSON.stringify({ merged, authors: [...authors] } satisfies Ledger),
    );
    return [
      ...changes.map(({ path, after }) => ({ path, isDeletion: after === null })),
      { path: this.#ledger, isDeletion: false },
    ];
  }

  /** Whatever would stop a commit half way is to be found before it. */
  async #checkWay(path: string, changed: ReadonlyMap<string, string>): Promise<void> {
    const file = join(this.folder, path);
    const kept = (await isFolder(file))
      ? (await pathsBelow(file, [])).find((each) => !changed.has(`${path}/${each}`))
      : undefined;
    if (kept !== undefined)
      throw new WrongStateError(`${path} cannot become a file: it holds ${kept}, which is ignored`);
    let above = dirname(file);
    while (above !== this.folder && !(await isFolder(above))) above = dirname(above);
    await access(above, constants.W_OK);
    if ((await stat(above)).dev === (await stat(this.home)).dev) return;
    throw new WrongStateError(`${path} is on another file system than the target, and cannot be replaced atomically`);
  }
}

/** It is never created: a worker on another machine would then work in an empty one. @throws InvalidOptionError, which no retry mends */
export async function checkTarget(target: string, worker: string): Promise<void> {
  if (await isFolder(followLinks(target))) return;
  const rule = `a directory that exists at the worker ${worker} (create it, then remove() the group and open it anew)`;
  throw Object.assign(new InvalidOptionError("target", target, rule), { isFinal: true });
}

/** Where the latest version of each changed path lies. */
export function sourcesOf(parcels: readonly Parcel[]): ReadonlyMap<string, string> {
  return new Map(
    parcels.flatMap(({ changes, files }) => changes.map(({ path }) => [path, join(files, path)] as const)),
  );
}
