/**
 * A member's folder: the file `wal`, a lock, and the file `tree`, which names the tree that the data belongs to. A restore writes
 * `wal.restoring` and renames it to `wal`, so that file exists exactly while a restore is unfinished.
 */
import { constants, existsSync, fstatSync, statfsSync } from "node:fs";
import { type FileHandle, mkdir, open, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncFolder, writeAtomically } from "../../backup/atomic-file.js";
import { isBlocked, retryWhileBlocked } from "../../backup/blocked-file.js";
import { PIECE_BYTES } from "../../backup/pieces.js";
import { codeOf } from "../../../base/mishaps.js";
import type { Names } from "../../../tree/protocol/subjects.js";
import { decodeText } from "../../../base/text-input.js";
import { failures, type Whose } from "../failures.js";
import { type Disk, DraftError, type ReadableFile } from "./disk.js";
import { type FolderLock, lockFolder } from "./folder-lock.js";
import { readableFile } from "./readable-file.js";
import { markStopping, unmarkStopping } from "./stop-mark.js";
import { isBlank, recover } from "./wal-format.js";

/** The file grows by so many zeros at a time: a write that changes its size has to wait for the file system's journal, too. */
const GROWTH_BYTES = 262_144;

/** One trip to the thread pool instead of two. Elsewhere the flag does not empty the drive's cache. */
const SYNC_FLAG = process.platform === "linux" ? constants.O_DSYNC : 0;

/** How long writes wait for a blocked checkpoint before it is postponed. A scanner opens every new file for a moment. */
const BLOCKED_CHECKPOINT_MS = 250;

/** A program may drop its log without closing it. Node warns if the file is then collected, and means to throw (DEP0137). */
const openFolders = new Set<Folder>();

export interface FolderOwner extends Whose {
  readonly onWarning?: (warning: Error) => void;
  /** Until this aborts, `open` waits for a holder that is stopping. */
  readonly patience?: AbortSignal;
}

export class Folder implements Disk {
  readonly #whose: FolderOwner;
  readonly #path: string;
  readonly #draft: string;
  readonly #restoring: string;
  readonly #tree: string | null;
  #lock: FolderLock | null = null;
  #isLockRetained = false;
  #isMarkedStopping = false;
  #file: FileHandle | null = null;
  #isClosed = false;
  #end = 0;
  #size = 0;

  /** A member without a transport belongs to no tree. */
  constructor(whose: FolderOwner, names: Names | null = null) {
    this.#tree = names === null ? null : `${names.namespace}/${names.tree}`;
    this.#whose = whose;
    this.#path = join(whose.dir, "wal");
    this.#draft = join(whose.dir, "wal.new");
    this.#restoring = join(whose.dir, "wal.restoring");
  }

  /** Whether the system holds the lock, which proves that an earlier holder of such a lock is gone. */
  get hasStrongLock(): boolean {
    return this.#lock?.isStrong === true;
  }

  get isLocked(): boolean {
    return this.#lock !== null;
  }

  /** Makes a start on this folder wait for its lock, instead of failing. */
  announceStop(): void {
    if (this.#isMarkedStopping || this.#lock?.isHeld() !== true) return;
    this.#isMarkedStopping = true;
    markStopping(this.#whose.dir);
  }

  /** Keeps the folder locked after `close`, until the returned handle is closed. */
  retainLock(): { close(): Promise<void> } {
    this.#isLockRetained = true;
    return {
      close: async () => {
        this.#isLockRetained = false;
        if (this.#isClosed) await this.#unlock();
      },
    };
  }

  async open(): Promise<ReadableFile | null> {
    const wal = await this.openForRestore();
    // An earlier release ignores the file, and may have filled the folder since.
    if (existsSync(this.#restoring) && (wal === null || isBlank(await recover(wal, this.#whose))))
      throw failures.unfinishedRestore(this.#whose);
    if (this.#tree !== null) await this.#claim(this.#tree, wal !== null);
    return wal;
  }

  /** Locks the folder and returns its write-ahead log, also if a restore is unfinished. */
  async openForRestore(): Promise<ReadableFile | null> {
    const { dir } = this.#whose;
    await makeFolder(dir);
    this.#lock = await lockFolder(this.#whose, this.#whose.patience);
    // A holder may have been killed during its stop.
    await unmarkStopping(dir);
    openFolders.add(this);
    if (!this.hasStrongLock) this.#whose.onWarning?.(weakLockWarning(dir));
    await this.#removeDraft();
    this.#file = await unlessMissing(open(this.#path, "r"));
    return this.#file === null ? null : readableFile(this.#file);
  }

  /** Keeps members from starting in the folder until `finishRestore` has succeeded. */
  async beginRestore(): Promise<void> {
    await writeFile(this.#restoring, "", { mode: 0o600 });
    await syncFolder(this.#whose.dir);
  }

  async finishRestore(parts: Iterable<Uint8Array>): Promise<void> {
    const length = await writeDraft(this.#restoring, parts);
    await this.#renameToWal(this.#restoring);
    await this.keep(length);
  }

  /** A folder without the mark, as earlier releases wrote it, belongs to the first tree that opens it. */
  async #claim(tree: string, hasData: boolean): Promise<void> {
    const file = join(this.#whose.dir, "tree");
    const owner = decodeText((await unlessMissing(readFile(file))) ?? "").trim();
    if (owner === tree) return;
    if (owner !== "" && hasData) throw failures.otherTree(this.#whose, owner, tree);
    await writeAtomically(file, `${tree}\n`);
  }

  async keep(length: number): Promise<void> {
    this.#assertLocked();
    await this.#file?.close();
    this.#file = await this.#openForWriting();
    await this.#file.truncate(length);
    await Promise.all([this.#file.sync(), syncFolder(this.#whose.dir)]);
    this.#end = this.#size = length;
  }

  async append(bytes: Uint8Array): Promise<void> {
    this.#assertLocked();
    const file = this.#file as FileHandle;
    const isGrowing = this.#end + bytes.length > this.#size && bytes.length < GROWTH_BYTES / 4;
    const end = await writeAt(file, isGrowing ? Buffer.concat([bytes], GROWTH_BYTES) : bytes, this.#end);
    if (SYNC_FLAG === 0) await file.datasync();
    // A deleted file takes writes as long as it is open, and keeps none.
    if (fstatSync(file.fd).nlink === 0) throw failures.lostDisk(this.#whose);
    // A process that has taken the folder during the write may not have read it.
    this.#assertLocked();
    this.#size = Math.max(this.#size, end);
    this.#end += bytes.length;
  }

  async replace(parts: Iterable<Uint8Array>): Promise<void> {
    this.#assertLocked();
    const length = await writeDraft(this.#draft, parts).catch(async (error: unknown) => {
      await this.#removeDraft();
      throw new DraftError(error);
    });
    const canPostpone = this.#end > 0;
    try {
      await this.#renameToWal(this.#draft, canPostpone ? BLOCKED_CHECKPOINT_MS : undefined);
    } catch (error) {
      if (codeOf(error) === "ENOENT") throw failures.lostDisk(this.#whose);
      if (!canPostpone || !isBlocked(error)) throw error;
      this.#file = await this.#openForWriting();
      await this.#removeDraft();
      throw new DraftError(error);
    }
    await this.keep(length);
  }

  /** Some file systems report no size. */
  freeBytes(): number {
    try {
      const { blocks, bavail, bsize } = statfsSync(this.#whose.dir);
      return blocks === 0 ? Infinity : bavail * bsize;
    } catch {
      return Infinity;
    }
  }

  async #renameToWal(draftPath: string, timeoutMs?: number): Promise<void> {
    await this.#file?.close();
    await retryWhileBlocked(() => {
      this.#assertLocked();
      return rename(draftPath, this.#path);
    }, timeoutMs);
  }

  #openForWriting(): Promise<FileHandle> {
    return retryWhileBlocked(() => open(this.#path, constants.O_WRONLY | SYNC_FLAG));
  }

  /** A draft that cannot be removed is overwritten by the next one. */
  async #removeDraft(): Promise<void> {
    await rm(this.#draft, { force: true }).catch(() => {});
  }

  async #unlock(): Promise<void> {
    await this.#lock?.release();
    if (this.#isMarkedStopping) await unmarkStopping(this.#whose.dir);
  }

  #assertLocked(): void {
    if (this.#lock === null || this.#lock.isHeld()) return;
    throw existsSync(this.#path) ? failures.lostLock(this.#whose) : failures.lostDisk(this.#whose);
  }

  async close(): Promise<void> {
    try {
      await this.#file?.close();
    } finally {
      this.#isClosed = true;
      openFolders.delete(this);
      if (!this.#isLockRetained) await this.#unlock();
    }
  }
}

function weakLockWarning(dir: string): Error {
  return new Error(
    `${dir} cannot hold a socket, so it has a weaker lock, which cannot see a process in another container, on another machine, or on the other side of WSL; two processes in one folder can damage its data, so start only one, or move the folder to a short path on this system's own disk`,
  );
}

function unlessMissing<Result>(access: Promise<Result>): Promise<Result | null> {
  return access.catch((error: Error) => (codeOf(error) === "ENOENT" ? null : Promise.reject(error)));
}

/** Returns the file's length. */
async function writeDraft(path: string, parts: Iterable<Uint8Array>): Promise<number> {
  const draft = await open(path, "w", 0o600);
  let length = 0;
  try {
    for (const part of parts) length = await writeAt(draft, part, length);
    await draft.sync();
  } finally {
    await draft.close();
  }
  return length;
}

/** Returns where it ends. A disk that fills up takes a part before it fails. */
async function writeAt(file: FileHandle, bytes: Uint8Array, position: number): Promise<number> {
  let done = 0;
  while (done < bytes.length)
    done += (await file.write(bytes, done, Math.min(PIECE_BYTES, bytes.length - done), position + done)).bytesWritten;
  return position + done;
}

async function makeFolder(dir: string): Promise<void> {
  const first = await mkdir(dir, { recursive: true });
  if (first === undefined) return;
  for (let made = dir; made.length >= first.length; made = dirname(made)) await syncFolder(dirname(made));
}
