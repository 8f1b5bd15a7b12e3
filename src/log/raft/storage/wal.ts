/**
 * The write-ahead log of all groups of a member. Whatever comes while the disk is busy goes with the next sync: group commit.
 *
 * RA16. After a write has failed nothing more is written or promised: nobody knows what the file holds. A checkpoint
 *       that could not be written or renamed has not touched the file, and is only postponed.
 *
 * The first write to a file of an older format is a checkpoint, so that older releases no longer open the folder. If that
 * is postponed, blocks keep the file's format: an older release would take any others for a torn end, and cut them off.
 */
import { areSame } from "../../../../machines/raft/configuration.js";
import type { Write } from "../../../../machines/raft/messages.js";
import type { RaftMemberError } from "../../../base/errors.js";
import { failures, type Whose } from "../failures.js";
import { clusterOf, foundersOf, type Identity } from "../identity.js";
import { type Disk, DraftError, type ReadableFile } from "./disk.js";
import {
  blockOf,
  checkpointOf,
  type Contents,
  encodeWalRecord,
  isBlank,
  recordsOf,
  recover,
  WAL_FORMAT,
} from "./wal-format.js";

export interface WalPort {
  readonly disk: Disk;
  readonly options: Whose & { readonly checkpointBytes: number };
  /** What all writes so far come to. */
  contents(): Contents;
  fail(error: RaftMemberError): void;
  checkpointFailed(error: DraftError): void;
}

export class Wal {
  readonly #port: WalPort;
  #records: Uint8Array[] = [];
  /** Who waits for these records, and who for those that are being written. */
  #waiting: (() => void)[] = [];
  #syncing: (() => void)[] | null = null;
  #sync: Promise<void> = Promise.resolve();
  #length = 0;
  #checkpointBytes = 0;
  #format: number = WAL_FORMAT;
  /** After a failed checkpoint, the length from which growth causes the next attempt. */
  #retryLength = 0;
  #isSound = false;
  #isClosed = false;
  #isRewriteWanted = false;
  #lastIdentity: Identity | null = null;

  constructor(port: WalPort) {
    this.#port = port;
  }

  /** Bytes. */
  get length(): number {
    return this.#length;
  }

  /** Reads what is there, or begins with `fresh`. @throws RaftMemberError, and whatever the disk does */
  async open(fresh: Contents): Promise<Contents> {
    const file = await this.#port.disk.open();
    if (file === null) await this.#checkpoint(fresh);
    const contents = file === null ? fresh : await this.#recover(file, fresh);
    this.#isSound = true;
    return contents;
  }

  write(group: string, write: Write): void {
    for (const record of recordsOf(group, write)) this.#records.push(record);
  }

  writeIdentity(identity: Identity): void {
    this.#records.push(encodeWalRecord({ type: "identity", identity }));
  }

  /** Has `close` write this identity, although it drops all other records that wait. */
  closeWith(identity: Identity): void {
    this.#lastIdentity = identity;
  }

  /** Calls back when all writes so far are durable. */
  whenDurable(callback: () => void): void {
    const waiting = this.#records.length > 0 ? this.#waiting : this.#syncing;
    if (waiting === null) callback();
    else waiting.push(callback); // RA4
  }

  /** Begins a sync, unless one is under way. */
  flush(): void {
    const hasWork = this.#records.length > 0 || this.#isRewriteWanted;
    if (this.#syncing === null && hasWork && !this.#isClosed) this.#sync = this.#syncOnce();
  }

  /** Replaces the file by a checkpoint, with the next sync or at `close`. */
  rewrite(): void {
    this.#isRewriteWanted = true;
    this.flush();
  }

  /** An empty block at the end tells the next start that the one before it was not torn. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#sync;
    try {
      if (this.#isSound && this.#isRewriteWanted) await this.#tryCheckpoint();
      const identity = this.#lastIdentity;
      if (this.#isSound && identity !== null)
        await this.#port.disk.append(this.#block([encodeWalRecord({ type: "identity", identity })]));
      if (this.#isSound) await this.#port.disk.append(this.#block([]));
    } finally {
      await this.#port.disk.close();
    }
  }

  async #recover(file: ReadableFile, fresh: Contents): Promise<Contents> {
    const { disk, options } = this.#port;
    const recovered = await recover(file, options);
    const [found, expected] = [recovered.identity, fresh.identity];
    if (found.member !== expected.member) throw failures.otherMember(options, found.member);
    if (!areSame(found.founders, expected.founders) && isBlank(recovered)) {
      // The member only waited, with an id or founders that have since been corrected. Others may know its disk.
      const corrected = { ...fresh, identity: { ...expected, disks: found.disks } };
      await this.#checkpoint(corrected);
      return corrected;
    }
    if (clusterOf(found) !== clusterOf(expected))
      throw failures.otherCluster(options, clusterOf(found), clusterOf(expected));
    if (!areSame(found.founders, expected.founders))
      throw failures.otherFounders(options, options.dir, foundersOf(found));
    // What a killed process wrote last may have been read from the system's cache.
    await disk.keep(recovered.length);
    this.#length = recovered.length;
    this.#checkpointBytes = recovered.checkpointBytes;
    this.#format = recovered.format;
    return recovered;
  }

  async #syncOnce(): Promise<void> {
    const { disk, options } = this.#port;
    const records = this.#records.splice(0);
    const waiting = (this.#syncing = this.#waiting.splice(0));
    // Checkpoints take at most as much writing as what they replace.
    const isLong = this.#length - this.#checkpointBytes > Math.max(options.checkpointBytes, this.#checkpointBytes);
    const isOutdated = this.#format < WAL_FORMAT;
    const isDue = ((isLong || isOutdated) && this.#length >= this.#retryLength) || this.#isRewriteWanted;
    this.#isRewriteWanted = false;
    try {
      const isReplaced = isDue && (await this.#tryCheckpoint());
      if (!isReplaced && records.length > 0) await disk.append(this.#block(records)); // RA15
    } catch (error) {
      this.#isSound = false;
      return this.#port.fail(failures.disk(options, error)); // RA16
    }
    this.#syncing = null;
    this.flush();
    for (const callback of waiting) callback();
  }

  /** Returns false if the old file stays in use (RA16). */
  async #tryCheckpoint(): Promise<boolean> {
    const length = this.#length;
    try {
      await this.#checkpoint(this.#port.contents());
      this.#retryLength = 0;
      return true;
    } catch (error) {
      if (!(error instanceof DraftError)) throw error;
      this.#length = length;
      this.#retryLength = length + Math.max(this.#port.options.checkpointBytes, length / 4);
      this.#port.checkpointFailed(error);
      return false;
    }
  }

  async #checkpoint(contents: Contents): Promise<void> {
    this.#length = 0;
    await this.#port.disk.replace(this.#blocks(contents));
    this.#checkpointBytes = this.#length;
    this.#format = WAL_FORMAT;
  }

  *#blocks(contents: Contents): Iterable<Uint8Array> {
    for (const records of checkpointOf(contents)) yield this.#block(records, WAL_FORMAT);
  }

  #block(records: readonly Uint8Array[], format: number = this.#format): Uint8Array {
    const block = blockOf(records, this.#length, format);
    this.#length += block.length;
    return block;
  }
}
