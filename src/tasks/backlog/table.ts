/** What the root needs of the database that holds the backlog. Each method is one atomic statement. */
import type {
  BacklogLimits,
  EndedCount,
  EndedRecord,
  LaneRead,
  PageRead,
  Pending,
  StoredRow,
} from "../../../machines/tasks/backlog/contract.js";
import type { TaskWish } from "../../../machines/tasks/requests.js";
import { InvalidOptionError } from "../../base/errors.js";

export interface Position {
  /** The number of the last row that a root has written. It is negative from a rebuild until the next row. */
  readonly flushed: number;
  /** Counts the writes, so that one which changes only records is fenced too. */
  readonly recorded: number;
  /** Names this run of the server. After another one has begun, commits may be missing. */
  readonly generation: string;
}

export interface TableStatus {
  readonly hasInbox: boolean;
  /** The earliest `wakeMs` of any row. */
  readonly wakeMs: number | null;
}

/** `backlog` leaves out the inbox. */
export type FindScope = "all" | "backlog";

export type Found = StoredRow | EndedRecord;

/** Reads other than `find` may return only the first of the rows, if these are large. */
export interface BacklogTable {
  /** Records the log that the table belongs to. @throws InvalidOptionError if that is another one */
  position(log: string): Promise<Position>;
  /** Inserts and deletes rows. Returns false, and does nothing, unless the table is at `from`. */
  write(from: Position, change: Pending): Promise<boolean>;
  /** Moves the first rows to the inbox, and returns how many. Does nothing unless the table is at `at`. */
  moveToInbox(at: Position): Promise<number>;
  status(): Promise<TableStatus>;
  /** Resolves when `status` is to be read again, or the signal aborts. */
  nextPoll(signal: AbortSignal): Promise<void>;
  /** Returns the rows of the backlog and of the inbox, and the ended records, that have one of these ids or idempotency keys. */
  find(ids: readonly string[], keys: readonly string[], scope?: FindScope): Promise<readonly Found[]>;
  countEnded(): Promise<readonly EndedCount[]>;
  /** Returns the rows in the order of the reads. */
  readLanes(reads: readonly LaneRead[]): Promise<readonly StoredRow[]>;
  readPage(read: PageRead): Promise<readonly StoredRow[]>;
  readWoken(nowMs: number, limit: number): Promise<readonly StoredRow[]>;
  readInbox(limit: number): Promise<readonly StoredRow[]>;
  /** Returns the inbox's last number, or null. With `serial`, it may leave out the rows that have no limit of 1. */
  lastInInbox(rows: "any" | "serial"): Promise<number | null>;
}

/** How a client writes tasks in its user's transaction. */
export interface BacklogInbox {
  /**
   * Returns a function that tells whether the transaction has ended.
   *
   * @throws InvalidOptionError before anything is written
   */
  add(transaction: unknown, wish: TaskWish, by: string): Promise<() => Promise<boolean>>;
}

export interface BacklogParts {
  readonly limits: BacklogLimits;
  readonly table: BacklogTable;
  readonly inbox: BacklogInbox;
  /** Checks the server and the tables. @throws StateManagerError */
  open(): Promise<void>;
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
