/**
 * Changes many files of a directory, all or none, whenever the process dies or the power fails. The new files are gathered in `draft-<token>`; one rename makes
 * that `commit-<token>`; then each is renamed into its place.
 *
 * FC1. The next holder of the lock discards drafts and completes commits before it reads anything.
 * FC2. A former holder that wakes up changes no file: each of its steps is a rename out of or into a directory that is gone by then.
 * FC3. Another tree has locks and tokens of its own. Its draft or commit is waited for, unless it was abandoned. Each tree marks its draft
 *      before it looks for others, so two never commit at once.
 * FC4. A commit is on the disk before its first file moves, and its moves are on the disk before it is removed.
 */
import { randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type FileChange, foldersAbove } from "../../../machines/workstreams/file-changes.js";
import { hasExited, processIdentity } from "../../log/process-identity.js";
import { codeOf, ignoring } from "../../base/mishaps.js";
import {
  isFolder,
  makeFolder,
  makeRoomFor,
  move,
  namesIn,
  native,
  OWNER_ACCESS,
  readJson,
  removeAll,
  removeIfEmpty,
  setMode,
  setTime,
  statsOf,
  unlessMissing,
} from "./file-system.js";
import { flush } from "./flush.js";
import type { Touch } from "./parcel.js";

/** The new file lies in the draft, named by the step's place. */
export interface CommitStep {
  readonly path: string;
  readonly isDeletion: boolean;
}

export interface Commit {
  /** Deletions come first. */
  readonly steps: readonly CommitStep[];
  readonly folders: readonly FileChange[];
  readonly touches: readonly Touch[];
}

/** Who made a draft. Format 1 has no mark. */
interface Mark {
  readonly origin: string;
  readonly process: string;
}

interface Unfinished {
  readonly token: number;
  /** `own`: the lock of this tree covers it. */
  readonly owner: "own" | "other" | "abandoned";
}

export const NO_CHANGES: Commit = { steps: [], folders: [], touches: [] };

const [STEPS, DETAILS, MARK] = ["steps.json", "details.json", "owner.json"];
/** After so long without a change, another tree's merge counts as abandoned although its process may live. FC2 makes that safe. */
const ABANDONED_MS = 600_000;

/** Another tree is merging into the same directory. */
export class TargetBusyError extends Error {
  override readonly name = "TargetBusyError";
}

export class Commits {
  readonly #own: string;
  readonly #origin: string;

  /** `own` is a directory of ours in the one that is changed. `origin` identifies the tree's log, and may be empty. */
  constructor(own: string, origin: string) {
    this.#own = own;
    this.#origin = origin;
  }

  /** `gather` fills the draft and says what to do with it. @throws TargetBusyError */
  async make(token: number, gather: (draft: string) => Promise<Commit>): Promise<void> {
    const draft = await this.#openDraft(token);
    try {
      await writeFile(
        join(draft, MARK),
        JSON.stringify({ origin: this.#origin, process: processIdentity() } satisfies Mark),
      );
      if ((await this.#unfinished()).some(({ owner }) => owner !== "own")) throw new TargetBusyError(); // FC3
      const { steps, ...details } = await gather(draft);
      await writeFile(join(draft, STEPS), JSON.stringify({ version: 2, steps }));
      await writeFile(join(draft, DETAILS), JSON.stringify(details));
      await flush([draft, ...(await namesIn(draft)).map((name) => join(draft, name))]); // FC4
      await move(draft, this.#folder("commit", token));
    } catch (error) {
      if (!(await isFolder(draft))) throw new TargetBusyError("the draft was discarded", { cause: error });
      await this.trash(draft);
      throw error;
    }
    await this.#complete(token);
  }

  /** The tokens of drafts and commits that `recover` must see to. @throws TargetBusyError */
  async leftovers(token: number): Promise<readonly number[]> {
    const all = await this.#unfinished();
    if (all.some(({ owner }) => owner === "other")) throw new TargetBusyError();
    return all.filter((each) => each.owner === "abandoned" || each.token < token).map((each) => each.token);
  }

  /** Recovers after a crash (FC1). @throws TargetBusyError */
  async recover(token: number): Promise<void> {
    for (const former of await this.leftovers(token)) {
      await this.trash(this.#folder("draft", former));
      await this.#complete(former);
    }
    const trash = (await namesIn(this.#own)).filter((name) => name.startsWith("trash-"));
    for (const name of trash) await removeAll(join(this.#own, name)).catch(() => {});
  }

  /** Renames a folder before it removes it, so that no process can use or commit half of it. */
  async trash(folder: string): Promise<void> {
    const trash = join(this.#own, `trash-${randomBytes(8).toString("hex")}-`);
    await unlessMissing(move(folder, trash));
    // The next recovery tries again.
    await removeAll(trash).catch(() => {});
  }

  async #openDraft(token: number): Promise<string> {
    const draft = this.#folder("draft", token);
    try {
      await makeFolder(this.#own);
      await mkdir(draft);
      return draft;
    } catch (error) {
      // Another tree has the same token, or has just removed the empty parent.
      const isRace = codeOf(error) === "EEXIST" ? await isFolder(this.#own) : codeOf(error) === "ENOENT";
      throw isRace ? new TargetBusyError(draft, { cause: error }) : error;
    }
  }

  async #unfinished(): Promise<readonly Unfinished[]> {
    const tokens = (await namesIn(this.#own)).flatMap((name) => /^(?:draft|commit)-(\d+)$/.exec(name)?.[1] ?? []);
    return Promise.all(tokens.map(Number).map(async (token) => ({ token, owner: await this.#ownerOf(token) })));
  }

  /** The draft may become a commit meanwhile, so it is read first. */
  async #ownerOf(token: number): Promise<Unfinished["owner"]> {
    for (const folder of [this.#folder("draft", token), this.#folder("commit", token)]) {
      const mark = await readJson<Mark>(join(folder, MARK)).catch(() => null);
      if (mark === null || [mark.origin, this.#origin].includes("") || mark.origin === this.#origin) continue;
      const idleMs = Date.now() - Number((await statsOf(folder))?.mtimeMs ?? Date.now());
      return hasExited(mark.process) || idleMs > ABANDONED_MS ? "abandoned" : "other";
    }
    return "own";
  }

  async #complete(token: number): Promise<void> {
    const commit = this.#folder("commit", token);
    // Up to 0.12.0, a commit whose names are all UTF-8 was stored as a bare list.
    const stored = (await readJson<Commit["steps"] | Pick<Commit, "steps">>(join(commit, STEPS))) ?? [];
    const steps = "steps" in stored ? stored.steps : stored;
    const { folders, touches } = (await readJson<Omit<Commit, "steps">>(join(commit, DETAILS))) ?? NO_CHANGES;
    const outerFirst = folders.toSorted((one, other) => one.path.length - other.path.length);
    // These steps are no renames, so a former holder has to look whether the commit is still its to make (FC2).
    const unlessOvertaken = async <Item extends { readonly path: string }>(
      items: readonly Item[],
      apply: (path: string, item: Item) => Promise<unknown>,
    ): Promise<void> => {
      for (const item of items) if (await isFolder(commit)) await apply(join(dirname(this.#own), item.path), item);
    };
    const take = async ({ isDeletion }: { readonly isDeletion: boolean }): Promise<void> => {
      for (const [place, step] of steps.entries())
        if (step.isDeletion === isDeletion) await this.#take(step, join(commit, String(place)));
    };
    await flush([this.#own]); // FC4
    await unlessOvertaken(outerFirst, unlockFolder);
    await take({ isDeletion: true });
    await unlessOvertaken(outerFirst, createFolder);
    await take({ isDeletion: false });
    await unlessOvertaken(touches, (file, { time }) => unlessMissing(setTime(file, time)).catch(unlessForbidden));
    await unlessOvertaken(outerFirst.toReversed(), finishFolder);
    await this.#flushTarget({ steps, folders, touches }); // FC4
    await this.trash(commit);
  }

  /** The moved files have been flushed in the draft. Any folder above them may be new. */
  async #flushTarget({ steps, folders, touches }: Commit): Promise<void> {
    const above = [...steps, ...folders].flatMap(({ path }) => foldersAbove(path));
    const changed = [...folders, ...touches].map(({ path }) => path);
    await flush(["", ...above, ...changed].map((path) => join(dirname(this.#own), path)));
  }

  /** Does nothing the second time (FC2). */
  async #take({ path, isDeletion }: CommitStep, slot: string): Promise<void> {
    const file = join(dirname(this.#own), path);
    const isFilled = (await statsOf(slot)) !== null;
    if (isDeletion && !isFilled && !(await isFolder(file))) await unlessMissing(move(native(file), slot));
    else if (!isDeletion && isFilled) {
      await makeRoomFor(file);
      await move(slot, native(file));
    }
  }

  #folder(kind: "draft" | "commit", token: number): string {
    return join(this.#own, `${kind}-${token}`);
  }
}

/** A read-only folder whose mode changes, or that is deleted, must first let its files be replaced. */
async function unlockFolder(folder: string, { before }: FileChange): Promise<void> {
  const isLocked = before !== null && (Number.parseInt(before, 8) & OWNER_ACCESS) !== OWNER_ACCESS;
  if (isLocked && (await isFolder(folder))) await setMode(folder, before, OWNER_ACCESS);
}

async function createFolder(folder: string, { after }: FileChange): Promise<void> {
  if (after === null) return;
  await makeFolder(dirname(folder));
  await mkdir(native(folder), { recursive: true, mode: Number.parseInt(after, 8) | OWNER_ACCESS });
}

/** A deleted folder stays if it holds files that the stream did not see. */
async function finishFolder(folder: string, { before, after }: FileChange): Promise<void> {
  if (!(await isFolder(folder))) return;
  if (after !== null) await setMode(folder, after);
  else if (!(await removeIfEmpty(folder)) && before !== null) await setMode(folder, before).catch(unlessForbidden);
}

/** Only the owner of a file may set its time or mode. */
const unlessForbidden = ignoring("EPERM");
