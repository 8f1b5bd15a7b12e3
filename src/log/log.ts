/**
 * The port between what processes agree on and whatever keeps it: an engine, such as `memoryLog()`.
 *
 * LG1. All readers of a log get the same records in the same order, and each of them everything that is left of it. What is
 *      appended comes back in that order, or is lost; it may come late, and more than once.
 * L8. A reader that has missed anything, or whose log is not what it read, is told to begin anew, before it gets more.
 * LG2. An engine that vouches loses nothing that was appended, and no author is gone for anybody while it is sure for itself. Of
 *      one reader's records, the author of a later one is not gone before that of an earlier one.
 */

/** Keeps logs, each under its name. */
export interface Log {
  /**
   * Silence after which the holder of a log is doubted, milliseconds; Infinity where a process can only end together with all
   * others.
   */
  readonly silenceMs: number;
  /** How long what a process holds is kept for it without a word, milliseconds, unless somebody wants it otherwise. */
  readonly leaseMs: number;
  /**
   * The engine knows who lives, and names the `Author` of each record: holders write nothing to show that they are there, and
   * candidates do not ask. @default false
   */
  readonly vouches?: boolean;
  /** Largest record, bytes. */
  readonly recordBytesMax: number;
  /**
   * Opens the log of this name, which is made if there is none, and reads it: what is left of it from its first record on,
   * then whatever comes.
   */
  open(name: string, reader: LogReader): OpenLog;
}

/** Whoever appended a record, as an engine that vouches knows it at this moment. */
export interface Author {
  /** It is this reader, and nobody takes it for gone. */
  readonly isSure: boolean;
  /** It is not sure, and never will be again. */
  readonly isGone: boolean;
}

/** Is never called from within a call to the log. */
export interface LogReader {
  /** `sequence` grows from one to the next. The bytes are the reader's. */
  record(bytes: Uint8Array, sequence: number, author?: Author): void;
  /** Before the first record, if any: earlier ones were removed. For engines where others than a holder can do that. */
  shortened?(): void;
  /** An author may have become sure, unsure or gone. */
  reconsider?(): void;
  /** Whether it holds the log: an engine with a leader of its own moves that here. */
  readonly isHolder?: boolean;
  /**
   * All that there was has been read. `doubtMs`: how long somebody may still be sure to hold an earlier log of this name,
   * milliseconds.
   */
  caughtUp(doubtMs: number): void;
  /** What was read does not count any more: the log is read anew from its first record on. */
  reset(reason: string): void;
  /** The log cannot be used before somebody does something about it; tried again until it is closed. */
  failed(error: Error): void;
}

export interface OpenLog {
  /** Never blocks nor throws for an outage; nothing tells whether the record has arrived, but its coming back. */
  append(record: Uint8Array): void;
  /** Calls back when the reader has got all that anybody had got before this call, unless it begins anew first. Writes nothing. */
  confirm?(confirmed: () => void): void;
  /**
   * Removes all records before the one of this sequence, which is the first from now on. With `erases` they hold deleted
   * values, and must leave the backend's files within hours.
   */
  truncate(sequence: number, erases?: boolean): void;
  /** For how long a power loss can still lose a record that has come back, in milliseconds, if it can. */
  readonly syncMs?: number;
  /** How much later than usual the records that it now delivers may have been read, in milliseconds. */
  readonly lagMs?: number;
  /** Somebody knows of records that this reader has not got: has the log look whether it is still what was read. */
  check(): void;
  /**
   * The reader has reached the end without finding a whole state. A backend with several copies reads another one after a
   * `reset`, or reports by `failed` that none is complete. Without this method, the reader treats the log as damaged.
   */
  incomplete?(): void;
  /** The most that the log can store, in bytes, if that is limited. Snapshots are then written early enough to fit. */
  readonly bytesMax?: number;
  /** Whether a snapshot of about this size may be written now, for a backend that a full disk would end. */
  hasRoomForSnapshot?(bytes: number, erases: boolean): boolean;
  /** Has the reader begin anew. */
  reread(reason: string): void;
  close(): Promise<void>;
}
