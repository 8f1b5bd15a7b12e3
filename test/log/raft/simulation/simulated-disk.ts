/** A file that outlives its processes, and keeps no more than the port `Disk` promises. */
import { type Disk, DraftError, type ReadableFile } from "../../../../src/log/raft/storage/disk.js";
import type { Clock, Random } from "../../../../src/base/time/clock.js";

/** Returns no more bytes than it is asked for, or `pieceBytes`, so that blocks lie across the pieces. */
export function fileOf(bytes: Uint8Array, pieceBytes = 1_000): ReadableFile {
  return {
    size: bytes.length,
    read: async (offset, length) => Buffer.from(bytes.subarray(offset, offset + Math.max(length, pieceBytes))),
  };
}

function noSpace(): Error {
  return Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
}

export class SimulatedDisk {
  /** Null while there is no file. */
  parts: Uint8Array[] | null = null;
  syncs = 0;
  /** Longest time of a sync, milliseconds; most are much shorter. */
  syncMs: number;
  isFull = false;
  /** What the disk reports. It limits no write. */
  freeBytes = Infinity;
  /** Appends succeed, and a second copy of the file does not fit. */
  isCramped = false;
  /** Called when a write has begun. */
  onWrite = (): void => {};
  readonly #random: Random;
  /** Leaves what a crash leaves of the write that is under way. */
  #tear: (() => void) | null = null;

  constructor(random: Random, syncMs = 2) {
    this.syncMs = syncMs;
    this.#random = random;
  }

  /** For a process with this clock; the one before it has crashed, if it was writing. */
  mount(clock: Clock): Disk {
    this.#tear?.();
    this.#tear = null;
    return {
      open: async () => this.parts && fileOf(Buffer.concat(this.parts)),
      keep: async (length) => void (this.parts = [Buffer.concat(this.parts ?? [], length)]),
      append: async (bytes) => {
        await this.#sync(clock, () => this.parts?.push(this.#torn(bytes)));
        this.parts?.push(bytes);
      },
      replace: async (parts) => {
        await this.#sync(clock, () => {});
        const file = [...parts];
        if (this.isCramped) throw new DraftError(noSpace());
        await this.#sync(clock, () => (this.parts = this.#random() < 0.5 ? file : this.parts));
        this.parts = file;
      },
      freeBytes: () => this.freeBytes,
      close: async () => {},
    };
  }

  async #sync(clock: Clock, tear: () => void): Promise<void> {
    this.#tear = tear;
    this.onWrite();
    await new Promise<void>((resolve) => void clock.setTimeout(resolve, this.#random() ** 4 * this.syncMs));
    if (this.isFull) throw noSpace();
    this.#tear = null;
    this.syncs++;
  }

  /** All of it, nothing, its beginning, or all but a hole. */
  #torn(bytes: Uint8Array): Uint8Array {
    const [kind, at] = [this.#random(), Math.floor(this.#random() * bytes.length)];
    if (kind < 0.2) return bytes;
    return kind < 0.6 ? bytes.subarray(0, kind < 0.4 ? 0 : at) : new Uint8Array(bytes).fill(0, at, at + 16);
  }
}
