/**
 * A member's folder: the file `wal`, a lock, and the file `tree`, which names the tree that the data belongs to. A restore writes
 * `wal.restoring` and renames it to `wal`, so that file exists exactly while a restore is unfinished.
 */
import { constants, existsSync, fstatSync, statfsSync } from "node:fs";
import { type FileHandle, mkdir, open, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncFolder, writeAtomically } from "../../backup/atomic-file.js";
import { PIECE_BYTES } from "../../backup/pieces.js";
import { codeOf } from "../../../base/mishaps.js";
import type { Names } from "../../../tree/protocol/subjects.js";
import { decodeText } from "../../../base/text-input.js";
import { failures, type Whose } from "../failures.js";
import { type Disk, DraftError, type ReadableFile } from "./disk.js";
import { lockFolder, type Unlock } from "./folder-lock.js";
import { readableFile } from "./readable-file.js";
import { isBlank, recover } from "./wal-format.js";

/** The file grows by so many zeros at a time: a write that changes its size has to wait for the file system's journal, too. */
const GROWTH_BYTES = 262_144;

/** One trip to the thread pool instead of two. Elsewhere the flag does not empty the drive's cache. */
const SYNC_FLAG = process.platform === "linux" ? constants.O_DSYNC : 0;

export class Folder implements Disk {
  readonly #whose: Whose;
  readonly #path: string;
  readonly #draft: string;
  readonly #restoring: string;
  readonly #tree: string | null;
  #unlock: Unlock | null = null;
  #file: FileHandle | null = null;
  #end = 0;
  #size = 0;

  /** A member without a transport belongs to no tree. */
  constructor(whose: Whose, names: Names | null = null) {
    this.#tree = names === null ? null : `${names.namespace}/${names.tree}`;
    this.#whose = whose;
    this.#path = join(whose.dir, "wal");
    this.#draft = join(whose.dir, "wal.new");
    this.#restoring = join(whose.dir, "wal.restoring");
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
    this.#unlock = await lockFolder(dir);
    if (this.#unlock === null) throw failures.inUse(this.#whose);
    await rm(this.#draft, { force: true });
    this.#file = await unlessMissing(open(this.#path, "r"));
    return this.#file === null ? null : readableFile(this.#file);
  }

  /** Keeps members from starting in the folder until `finishRestore` has succeeded. */
  async beginRestore(): Promise<void> {
    await writeFile(this.#restoring, "", { mode: 0o600 });
    await syncFolder(this.#whose.dir);
  }

  async finishRestore(parts: Iterable<Uint8Array>): Promise<void> {
    await this.#adopt(this.#restoring, await writeDraft(this.#restoring, parts));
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
    await this.#file?.close();
    this.#file = await open(this.#path, constants.O_WRONLY | SYNC_FLAG);
    await this.#file.truncate(length);
    await Promise.all([this.#file.sync(), syncFolder(this.#whose.dir)]);
    this.#end = this.#size = length;
  }

  async append(bytes: Uint8Array): Promise<void> {
    const file = this.#file as FileHandle;
    const isGrowing = this.#end + bytes.length > this.#size && bytes.length < GROWTH_BYTES / 4;
    const end = await writeAt(file, isGrowing ? Buffer.concat([bytes], GROWTH_BYTES) : bytes, this.#end);
    if (SYNC_FLAG === 0) await file.datasync();
    // A deleted file takes writes as long as it is open, and keeps none.
    if (fstatSync(file.fd).nlink === 0) throw failures.lostDisk(this.#whose);
    this.#size = Math.max(this.#size, end);
    this.#end += bytes.length;
  }

  async replace(parts: Iterable<Uint8Array>): Promise<void> {
    const length = await writeDraft(this.#draft, parts).catch(async (error: unknown) => {
      await rm(this.#draft, { force: true }).catch(() => {});
      throw new DraftError(error);
    });
    await this.#adopt(this.#draft, length);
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

  async #adopt(draftPath: string, length: number): Promise<void> {
    await this.#file?.close();
    await rename(draftPath, this.#path);
    await this.keep(length);
  }

  async close(): Promise<void> {
    try {
      await this.#file?.close();
    } finally {
      await this.#unlock?.();
    }
  }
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
