/**
 * Changes many files of a directory, all or none, whenever the process dies. The new files are gathered in `draft-<token>`; one rename makes
 * that `commit-<token>`; then each is renamed into its place.
 *
 * FC1. Whoever gets the lock next discards drafts and completes commits before it reads anything.
 * FC2. A former holder that wakes up changes no file: each of its steps is a rename out of or into a directory that is gone by then.
 */
import { lstat, mkdir, readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isFolder, makeRoomFor, prune, readJson, unlessMissing, writeAtomically } from "./file-tree.js";

/** The new file lies in the draft, named by the step's place. */
export interface CommitStep {
  readonly path: string;
  readonly isDeletion: boolean;
}

const STEPS = "steps.json";

export class Commits {
  readonly #own: string;

  /** `own` is a directory of ours in the one that is changed. */
  constructor(own: string) {
    this.#own = own;
  }

  /** `gather` fills the draft and says what to do with it; with no steps nothing happens. */
  async make(token: number, gather: (draft: string) => Promise<readonly CommitStep[]>): Promise<void> {
    const draft = this.#folder("draft", token);
    await mkdir(draft, { recursive: true });
    try {
      await writeAtomically(join(draft, STEPS), JSON.stringify(await gather(draft)));
      await rename(draft, this.#folder("commit", token));
    } finally {
      await rm(draft, { recursive: true, force: true });
    }
    await this.#complete(token);
  }

  async hasLeftovers(token: number): Promise<boolean> {
    return (await this.#before(token)).length > 0;
  }

  /** A draft is renamed before it is removed: its owner must not commit half of it (FC1). */
  async recover(token: number): Promise<void> {
    for (const former of await this.#before(token)) {
      await unlessMissing(rename(this.#folder("draft", former), this.#folder("trash", former)));
      await this.#complete(former);
    }
  }

  async #before(token: number): Promise<readonly number[]> {
    const names = (await unlessMissing(readdir(this.#own))) ?? [];
    return names.map((name) => Number(/^(?:draft|commit|trash)-(\d+)$/.exec(name)?.[1])).filter((each) => each < token);
  }

  async #complete(token: number): Promise<void> {
    const commit = this.#folder("commit", token);
    const steps = (await unlessMissing(readJson(join(commit, STEPS)))) as readonly CommitStep[] | null;
    for (const [place, step] of (steps ?? []).entries()) await this.#take(step, join(commit, String(place)));
    // Half removed, it would look like a commit whose deletions are still to be made.
    await unlessMissing(rename(commit, this.#folder("trash", token)));
    await rm(this.#folder("trash", token), { recursive: true, force: true });
  }

  /** Does nothing the second time (FC2). */
  async #take({ path, isDeletion }: CommitStep, slot: string): Promise<void> {
    const file = join(dirname(this.#own), path);
    const isFilled = (await unlessMissing(lstat(slot))) !== null;
    if (isDeletion && !isFilled && !(await isFolder(file))) {
      await unlessMissing(rename(file, slot));
      await prune(dirname(this.#own), path);
    } else if (!isDeletion && isFilled) {
      await makeRoomFor(file);
      await rename(slot, file);
    }
  }

  #folder(kind: "draft" | "commit" | "trash", token: number): string {
    return join(this.#own, `${kind}-${token}`);
  }
}
