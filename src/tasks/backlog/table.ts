/** What the root needs of the database that holds the backlog. Each method is one atomic statement. */
import type {
  BacklogLimits,
  EndedCount,
  EndedPage,
  EndedRead,
  EndedRecord,
  KeptAfter,
  LaneRead,
  ListedRecord,
  ListRead,
  NewRow,
  PageRead,
  Receipt,
  StoredRow,
  TaskRecord,
} from "../../../machines/tasks/backlog/contract.js";
import type { Page, TaskWish } from "../../../machines/tasks/requests.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import type { TaskTrend } from "../../../machines/tasks/reading/trend.js";
import { InvalidOptionError } from "../../base/errors.js";
import type { CheckpointStorage } from "../checkpoints/storage.js";
import type { RecordLimits } from "./record-cache.js";

export interface Position {
  /** The number of the last row that a root has written. It is negative from a rebuild until the next row. */
  readonly flushed: number;
  /** Counts the writes, so that one which changes only records is fenced too. */
  readonly recorded: number;
  /** Names this run of the server. After another one has begun, commits may be missing. */
  readonly generation: string;
}

/** A record keeps the number of its first write. */
export interface NumberedRecord {
  readonly record: TaskRecord;
  readonly number: number;
}

export interface TableChange {
  readonly flushed: number;
  readonly rows: readonly NewRow[];
  /** The rows to delete. */
  readonly receipts: readonly Receipt[];
  readonly records: readonly NumberedRecord[];
  /** The records to delete if they are unfinished. An ended one belongs to an evicted task. */
  readonly absent: readonly string[];
  /** The records to delete. None of them is among `records`. */
  readonly deleted: readonly string[];
}

/** Of the records in `states`, it deletes the oldest: those that ended by `untilMs`, and those beyond `countMax`. */
export interface Purge {
  readonly states: readonly TaskState[];
  /** No record to delete has ended earlier. */
  readonly fromMs: number;
  readonly untilMs: number;
  readonly nowMs: number;
  readonly countMax: number;
  /** These stay. */
  readonly inMemory: readonly string[];
  readonly limit: number;
}

export interface Purged {
  readonly count: number;
  /** When the oldest remaining task ended that is not in memory. */
  readonly oldestMs: number | null;
  /** There are still more than `countMax`. */
  readonly isOverCount: boolean;
}

export interface TableStatus {
  readonly hasInbox: boolean;
  /** The earliest `wakeMs` of any row. */
  readonly wakeMs: number | null;
}

/** What SQL cannot know without the root. */
export interface QueueStatus {
  readonly valueBytesMax: number;
  /** The lanes whose tasks wait for a limit. */
  readonly limitedLanes: readonly number[];
  /** How long dead tasks are kept, and other ended ones. */
  readonly deadMs: number;
  readonly endedMs: number;
}

/** The inbox's rows with a limit of 1. */
export interface SerialRows {
  /** The keys of that limit. Null stands for any. */
  readonly keys: readonly string[] | null;
  /** The types that declare such a limit, which their rows from SQL do not have yet. */
  readonly types: readonly string[];
  /** If set, only the delayed rows that are due at this time count. */
  readonly dueByMs?: number | undefined;
}

/** `backlog` leaves out the inbox. */
export type FindScope = "all" | "backlog";

/** A read ends with the row that exceeds this. */
export const READ_BYTES_MAX = 2_097_152;

export type Found = StoredRow | EndedRecord;

/** Reads other than `find` may return only the first of the rows, if these are large. */
export interface BacklogTable {
  /** Records the log that the table belongs to. @throws InvalidOptionError if that is another one */
  position(log: string): Promise<Position>;
  /** Changes rows and records. Returns false, and does nothing, unless the table is at `from`. */
  write(from: Position, change: TableChange): Promise<boolean>;
  /** Returns null, and does nothing, unless the table is at `at`. */
  purge(at: Position, purge: Purge): Promise<Purged | null>;
  /** Returns the ids of the records of unfinished tasks. */
  unfinishedIds(): Promise<readonly string[]>;
  /** Moves the first rows to the inbox, and returns how many. Does nothing unless the table is at `at`. */
  moveToInbox(at: Position): Promise<number>;
  status(): Promise<TableStatus>;
  /** A table that no SQL reads lacks it. */
  publish?(status: QueueStatus): Promise<void>;
  /** Deletes the inbox's duplicates of tasks whose retention has ended since. The `deleted` tasks have no duplicates. */
  dropDuplicates?(deleted: readonly string[]): Promise<void>;
  /** Resolves when `status` is to be read again, or the signal aborts. */
  nextPoll(signal: AbortSignal): Promise<void>;
  /** Returns the rows of the backlog and of the inbox, and the ended records, that have one of these ids or idempotency keys. */
  find(ids: readonly string[], keys: readonly string[], scope?: FindScope): Promise<readonly Found[]>;
  countEnded(): Promise<readonly EndedCount[]>;
  /** Returns the rows in the order of the reads. */
  readLanes(reads: readonly LaneRead[]): Promise<readonly StoredRow[]>;
  readPage(read: PageRead): Promise<readonly StoredRow[]>;
  readList(read: ListRead): Promise<Page<StoredRow | ListedRecord>>;
  readEnded(read: EndedRead): Promise<EndedPage>;
  /** A table that no dashboard reads lacks it. */
  readTrend?(keptAfter: KeptAfter, nowMs: number): Promise<TaskTrend>;
  readWoken(nowMs: number, limit: number): Promise<readonly StoredRow[]>;
  /** Returns the time on the clock that stamps the inbox's rows, in milliseconds since 1970. */
  now(): Promise<number>;
  readInbox(limit: number): Promise<readonly StoredRow[]>;
  /** Returns the inbox's last number, or null. Given `SerialRows`, it may leave out other rows. */
  lastInInbox(rows: "any" | SerialRows): Promise<number | null>;
  /** Counts the inbox's rows as waiting or delayed tasks. A table that no SQL writes lacks it. */
  countUnread?(): Promise<readonly EndedCount[]>;
}

/** How a client writes tasks in its user's transaction. */
export interface BacklogInbox {
  /**
   * Returns a function that tells whether the transaction has ended.
   *
   * @throws InvalidOptionError, RequestRefusedError before anything is written
   */
  add(transaction: unknown, wish: TaskWish, by: string): Promise<() => Promise<boolean>>;
}

export interface BacklogParts {
  readonly limits: BacklogLimits;
  readonly table: BacklogTable;
  readonly inbox: BacklogInbox;
  /** A simulated backlog lacks it, and leaves checkpoints to the store. */
  readonly checkpoints?: CheckpointStorage;
  /** For simulations, whose roots have to evict after a few tasks. */
  readonly recordLimits?: RecordLimits;
  /** Checks the server and the tables. @throws StateManagerError */
  open(): Promise<void>;
  /** Called by each root when its term begins. */
  readonly onLead?: () => void;
}

/** Where tasks wait that do not fit into the root's memory: see `postgresBacklog`. */
export interface TaskBacklog extends AsyncDisposable {
  /** Creates or updates the tables. For deployments that set `autoMigrate: false`. @throws StateManagerError */
  migrate(): Promise<void>;
  /** Closes the connections that the backlog opened. Stop the nodes that use it first. */
  close(): Promise<void>;
}

const PARTS = new WeakMap<TaskBacklog, BacklogParts>();

/** Gives a backlog its parts, which are no public interface. */
export function withParts(backlog: TaskBacklog, parts: BacklogParts): TaskBacklog {
  PARTS.set(backlog, parts);
  return backlog;
}

/** @throws InvalidOptionError */
export function partsOf(backlog: TaskBacklog): BacklogParts {
  const parts = PARTS.get(backlog);
  if (parts === undefined) throw new InvalidOptionError("backlog", typeof backlog, "the result of postgresBacklog()");
  return parts;
}
