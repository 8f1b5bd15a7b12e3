import { textOf } from "../../../base/mishaps.js";

/** A file that is read in pieces, because it may be larger than a buffer. */
export interface ReadableFile {
  /** In bytes, when the file was opened. */
  readonly size: number;
  /** Returns at least `length` bytes from `offset` on, or all that is left. */
  read(offset: number, length: number): Promise<Buffer>;
}

/** The new file of a `replace` could not be written or renamed. The old one is intact, and takes further writes. */
export class DraftError extends Error {
  constructor(cause: unknown) {
    super(textOf(cause), { cause });
  }
}

/** The port between a write-ahead log and its one file. One call at a time. */
export interface Disk {
  /** Takes the file for this process alone; null if there is none. It can be read until the next call. */
  open(): Promise<ReadableFile | null>;
  /** Cuts the file to so many bytes, and makes these durable. */
  keep(length: number): Promise<void>;
  /** Durable when it resolves. A crash before that may leave any part of the bytes. */
  append(bytes: Uint8Array): Promise<void>;
  /** Durable when it resolves. A crash before that leaves the old file or the new one. @throws DraftError */
  replace(parts: Iterable<Uint8Array>): Promise<void>;
  /** The free space of the file system, if that is limited. It may be called at any time. */
  freeBytes?(): number;
  close(): Promise<void>;
}
