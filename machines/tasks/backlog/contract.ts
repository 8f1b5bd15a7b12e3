/**
 * What the task machine and the root's feeder exchange. The backlog is a table outside the log, which only the feeder
 * writes. A task gets there through the outbox, which is in the log, and comes back by an admission.
 *
 * BKL1. An id or an idempotency key names one task, whether that is at the root, in the outbox or in the table.
 * BKL2. The decision that takes a row stores a receipt, which stays until the row is deleted. So no row is taken twice.
 * BKL3. The tasks of a lane reach the root in the order of their creation, unless a request names one of them.
 * BKL4. Each fair key has its next tasks at the root, and no other key's tasks use up that share. Keys delay each other
 *       only in an overflow, whose tasks keep one order because the root does not know their keys.
 */
import type { Facts } from "../../state/log-machine.js";
import type { TaskFailure } from "../reading/descriptions.js";
import type { EndedCursor, Page, PageWish, TaskFilter, TaskRequest } from "../requests.js";
import type { DeadRow, EndRow, TaskRow } from "../rows.js";
import type { Position } from "../sequences.js";
import type { TaskState } from "../task.js";
import type { TaskTrend } from "../reading/trend.js";

export interface BacklogLimits {
  readonly windowSize: number;
  readonly windowBytes: number;
  readonly keysMax: number;
}

/** A row of the backlog or of the inbox. `task` is null if the row cannot be read. */
export interface StoredRow {
  readonly number: number;
  /** `INBOX` for a row of the inbox. */
  readonly lane: number;
  readonly id: string;
  readonly task: TaskRow | null;
  /** A row of `create_task`. The feeder replaces this by its `task`. */
  readonly json?: string;
  /** Why the feeder has rejected such a row. Its task is dead from the start. */
  readonly rejection?: string;
  /** When a row of the inbox was written: by the database's clock as it is read, and by the root's in a decision. */
  readonly insertedMs?: number;
}

export interface NewRow extends StoredRow {
  readonly task: TaskRow;
  /** When the task becomes due or expires, in milliseconds since 1970. */
  readonly wakeMs: number | null;
}

/** A task in memory, as the table of records copies it: see `records.ts`. */
export interface TaskRecord {
  readonly id: string;
  readonly task: TaskRow;
  /** Null while the task is unfinished. */
  readonly end: EndRow | null;
  readonly failures: readonly TaskFailure[];
  readonly progress?: unknown;
  readonly type: string;
  /** Its idempotency key. */
  readonly key: string | null;
  /** The labels of the capabilities that it needs. */
  readonly needs: readonly string[];
  readonly state: TaskState;
  readonly attempts: number;
  readonly createdMs: number;
  readonly dueMs: number;
  /** When the attempt began that runs, or in which the task ended. */
  readonly startedMs: number | null;
  readonly endedMs: number | null;
  /** About how large it is. */
  readonly bytes: number;
  /** The task has ended, but has to stay in memory. */
  readonly isPinned: boolean;
  /** The task has ended, and its actor or workflow step no longer waits for it. */
  readonly isGivenUp: boolean;
}

/** Tells the root whose records a decision has outdated. */
export interface ChangedTasks {
  readonly type: "backlog.changed";
  readonly unfinished: readonly string[];
  readonly ended: readonly string[];
}

/** Asks for the records of all `required` tasks, and of the first `ids` up to about `bytesMax`. */
export interface RecordsRequest {
  readonly required: readonly string[];
  readonly ids: readonly string[];
  readonly bytesMax: number;
}

export interface PendingRecords {
  readonly records: readonly TaskRecord[];
  /** Those of the `ids` that memory does not have. */
  readonly absent: readonly string[];
  readonly deleted: readonly Tombstone[];
}

/** For how long ended tasks are kept, and how many. */
export interface Retention {
  readonly keepMs: number;
  readonly countMax: number;
}

/** Marks a task whose record is to be deleted. The token tells two deletions of one id apart. */
export type Tombstone = readonly [id: string, token: number];

/** How many tasks of a type have ended in a state. */
export interface EndedCount {
  readonly type: string;
  readonly state: TaskState;
  readonly count: number;
}

/** An ended task, as the table of records has it. */
export interface EndedRecord {
  readonly id: string;
  readonly ended: DeadRow;
}

/** Dead tasks and other ended tasks are kept if they ended after these times, in milliseconds since 1970. */
export interface KeptAfter {
  readonly deadMs: number;
  readonly otherMs: number;
}

/** The table that has the backlog's new rows by task id: see `outbox.ts`. */
export const OUTBOX = "backlog outbox";
/** The table of the ids whose records no longer count: see `records.ts`. */
export const DELETED = "backlog deleted";

/** The table that has each lane by its number. */
export const LANES = "backlog lanes";

/**
 * `delayed` has the tasks of a group that are not due. `overflow` has a group's due tasks while their type has `keysMax`
 * lanes: they wait there, in order, until each has room at the root or a lane of its own.
 */
export type LaneSort = "due" | "delayed" | "overflow";

/** The part of a lane that the order of sequences depends on. */
export interface LaneOrder {
  readonly number: number;
  readonly sort: LaneSort;
  readonly type: string;
  readonly count: number;
  /** No task of the lane was due earlier, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** No row of the lane is before this position. Absent until a task of a sequence joins the lane. */
  readonly position?: Position;
  /** The sequence of a due lane's tasks. */
  readonly sequence?: string;
}

/** The lane of the rows that users' transactions have written. */
export const INBOX = 0;
/** The `createdMs` of such a row: its task counts as created at the row's `insertedMs`. */
export const NOT_CREATED = 0;
/** The creator of such a task. No client has this lease. */
export const NO_CREATOR = "$inbox";

export type Receipt = readonly [lane: number, number: number];

/** Asks for the first rows of a lane whose numbers are above `after`. */
export interface LaneRead {
  readonly lane: number;
  readonly after: number;
  readonly limit: number;
}

/** Asks for any rows of several lanes. */
export interface PageRead {
  readonly lanes: readonly number[];
  /** By lane, the number of the last row to pass over. */
  readonly after?: ReadonlyMap<number, number>;
  readonly limit: number;
  /** Leaves out tasks that were created later. */
  readonly untilMs: number;
}

export interface RecordFilter extends TaskFilter {
  readonly keptAfter: KeptAfter;
}

/**
 * Asks for the matching records and the rows of these lanes, in the order of their creation. If the filter names a state
 * that has ended, the order is that of their ends.
 */
export interface ListRead extends PageWish {
  readonly filter: RecordFilter;
  readonly lanes: readonly number[];
  readonly isNewestFirst: boolean;
}

export interface ListedRecord {
  readonly id: string;
  readonly type: string;
  readonly state: TaskState;
  readonly sinceMs: number;
  /** Null if the task is unfinished, or the record is damaged. */
  readonly ended: DeadRow | null;
}

/** Asks for the matching records that come after a cursor, in the order of their ends. */
export interface EndedRead {
  readonly filter: RecordFilter;
  readonly after: EndedCursor | null;
  /** Leaves out tasks that ended later. */
  readonly untilMs: number;
  readonly limit: number;
}

export interface EndedPage {
  /** `ended` is null if the record is damaged. */
  readonly records: readonly { readonly id: string; readonly ended: DeadRow | null; readonly cursor: EndedCursor }[];
  /** How many records match. Null if the read had a cursor. */
  readonly total: number | null;
}

/** What has to happen before a client's request is decided. */
export interface Lookup {
  readonly ids: string[];
  readonly keys: string[];
  /** The rows of bulk operations, by a name under which each finds them again. */
  readonly pages: Map<string, PageRead>;
  /** The records of bulk redrives, by such a name. */
  readonly endedPages: Map<string, EndedRead>;
  /** The tasks of a list, which are only shown. */
  list: ListRead | null;
  /** The lanes whose first rows are needed. */
  readonly heads: LaneRead[];
  /** The answer covers all tasks, so the inbox is read first. */
  needsInbox: boolean;
  /** The answer counts the ended tasks. */
  needsCounts: boolean;
  /** The table is far behind, so the request waits for a write. */
  readonly needsFlush: boolean;
  /** The request creates a task of a sequence, which comes after all that were committed before it (TK14). */
  followsInbox: boolean;
  /** The keys of those tasks' limits of 1. */
  readonly serialKeys: readonly string[];
}

/** The rows that were read for one decision. */
export interface LoadedRows {
  readonly byId: ReadonlyMap<string, StoredRow>;
  readonly byKey: ReadonlyMap<string, StoredRow>;
  readonly pages: ReadonlyMap<string, readonly StoredRow[]>;
  readonly heads: readonly StoredRow[];
  readonly endedPages?: ReadonlyMap<string, EndedPage>;
  /** Its tasks may have moved on since. */
  readonly list?: Page<StoredRow | ListedRecord>;
  /** The records of ended tasks, by id. */
  readonly ended?: ReadonlyMap<string, DeadRow>;
  /** Their ids, by idempotency key. */
  readonly endedKeys?: ReadonlyMap<string, string>;
  /** The ended tasks that only the table of records has, and the unread rows of an import. */
  readonly counts?: readonly EndedCount[];
  readonly trend?: TaskTrend;
  /** The message with which the database has cancelled the read. */
  readonly timeout?: string;
}

export interface BacklogFacts extends Facts {
  readonly loaded?: LoadedRows;
  /** When the request reached the root, if the inbox has been read for it since then. */
  readonly calledMs?: number;
  /** Only the feeder may send a `FeederRequest`. */
  readonly isFeeder?: true;
}

/** What the table lacks. `flushed` is the number of the last row that the log knows to be in the table. */
export interface Pending extends PendingRecords {
  readonly flushed: number;
  readonly rows: readonly NewRow[];
  readonly receipts: readonly Receipt[];
}

export interface Plan {
  readonly reads: readonly LaneRead[];
  readonly lanes: number;
}

/** The tasks of sequences that start only after the inbox has been read: see `inbox-order.ts`. */
export interface DueInSequences {
  /** The due tasks at the root. */
  readonly ids: readonly string[];
  /** From this time on, sequences wait for `backlog.woken`. Infinity if no delayed row belongs to one. */
  readonly wakeMs: number;
}

/** The feeder's requests with their answers. */
export interface FeederCalls {
  /** The first of a term. */
  readonly "backlog.open": { readonly request: object; readonly answer: void };
  /** `deferred` of the receipts can wait. */
  readonly "backlog.isPending": { readonly request: { readonly deferred: number }; readonly answer: boolean };
  /** Whether a write is pending, or due tasks wait for the feeder. */
  readonly "backlog.hasWork": { readonly request: { readonly deferred: number }; readonly answer: boolean };
  readonly "backlog.pending": { readonly request: RecordsRequest; readonly answer: Pending };
  /** The table has the outbox up to `flushed`, and no longer has the rows of the receipts or the tombstones' records. */
  readonly "backlog.written": {
    readonly request: {
      readonly flushed: number;
      readonly receipts: readonly Receipt[];
      readonly deleted: readonly Tombstone[];
    };
    readonly answer: void;
  };
  /** Lists the types that declare a limit of 1 with one of these keys, or with any. */
  readonly "backlog.serialTypes": {
    readonly request: { readonly keys: readonly string[] | null };
    readonly answer: readonly string[];
  };
  /** Whether `backlog.declare` has work: see `late-declarations.ts`. */
  readonly "backlog.hasUndeclared": { readonly request: object; readonly answer: boolean };
  readonly "backlog.declare": { readonly request: object; readonly answer: void };
  /** Lists all tasks in memory. */
  readonly "backlog.tasks": { readonly request: object; readonly answer: ChangedTasks };
  /** The table has the records of these ended tasks. The answer has those that stay in memory all the same. */
  readonly "backlog.evict": {
    readonly request: { readonly ids: readonly string[] };
    readonly answer: readonly string[];
  };
  readonly "backlog.tombstones": { readonly request: object; readonly answer: readonly Tombstone[] };
  readonly "backlog.retention": { readonly request: object; readonly answer: Record<"dead" | "other", Retention> };
  /** The table has no rows of these lanes. */
  readonly "backlog.recount": { readonly request: { readonly lanes: readonly number[] }; readonly answer: void };
  /** The table has no rows at all. The answer is its new position. */
  readonly "backlog.reset": { readonly request: object; readonly answer: number };
  readonly "backlog.valueBytesMax": { readonly request: object; readonly answer: number };
  readonly "backlog.limitedLanes": { readonly request: object; readonly answer: readonly number[] };
  readonly "backlog.plan": { readonly request: object; readonly answer: Plan };
  /** Returns the rows that have no receipt. */
  readonly "backlog.untaken": { readonly request: RowsRequest; readonly answer: readonly StoredRow[] };
  readonly "backlog.due": { readonly request: object; readonly answer: DueInSequences };
  readonly "backlog.inboxRead": { readonly request: { readonly ids: readonly string[] }; readonly answer: void };
  readonly "backlog.lookup": {
    /** With `isBehind`, too many ended tasks wait for their records, and new tasks wait with them. */
    readonly request: {
      readonly request: TaskRequest;
      readonly lease: string;
      readonly caller: string | null;
      readonly isBehind: boolean;
    };
    readonly answer: Lookup | null;
  };
  readonly "backlog.admit": { readonly request: RowsRequest; readonly answer: Taken };
  readonly "backlog.wake": { readonly request: RowsRequest; readonly answer: Taken };
  /** `next` is the row of the table that wakes first, or null if none does. No row wakes that is due after `untilMs`. */
  readonly "backlog.woken": {
    readonly request: { readonly next: StoredRow | null; readonly untilMs: number };
    readonly answer: void;
  };
  readonly "backlog.ingest": { readonly request: RowsRequest; readonly answer: Taken };
}

interface RowsRequest {
  readonly rows: readonly StoredRow[];
}

/** `count` of the rows were dealt with, and `full` lists the lanes that had no room for their next row. */
export interface Taken {
  readonly count: number;
  readonly full: readonly number[];
  /** The rows of the inbox whose tasks were rejected, and are dead. */
  readonly rejections?: readonly Rejection[];
}

export interface Rejection {
  readonly id: string;
  readonly type: string;
  readonly reason: string;
}

export type FeederRequest<Type extends keyof FeederCalls = keyof FeederCalls> = {
  readonly [Each in Type]: { readonly type: Each } & FeederCalls[Each]["request"];
}[Type];
