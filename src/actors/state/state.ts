/**
 * The interface between durable actors and their storage. `ActorState` opens a `KindStore` for each kind, and a host
 * claims a `ShardStore` for each shard that it owns. The storage knows nothing of XState: snapshots are opaque bytes.
 *
 * AST1. A commit is atomic: all of it is stored, or none.
 * AST2. No commit of a claim takes effect after a later claim of the shard has resolved.
 * AST3. A commit that repeats a stored idempotency key stores nothing.
 * AST4. A kind keeps the number of shards with which it was first opened.
 * AST5. A claim neither reads nor writes a storage that has lost commits since the claim, or a copy that lags behind.
 *
 * Ids, keys, queue names and counter names must pass `isStorableName`, except that a counter may be named by a short
 * prefix and an id. The caller checks that. Other strings are free.
 * Values that are passed in or returned must not be changed afterwards. Times are whole milliseconds since 1970.
 */
import type { WaitOptions } from "../../base/async/deadline.js";
import type { SqlSession } from "../../base/postgres/session.js";
import type { Clock, Random } from "../../base/time/clock.js";
import type { EntryQuery, HistoryChanges, StoredEntry } from "./history.js";
import type { Post, ShardPosts } from "./posts.js";

/** Where durable actors are stored: the result of `logActors` or `postgresActors`. Several kinds and nodes may share one. */
export interface ActorState extends AsyncDisposable {
  readonly engine: "memory" | "log" | "postgres";
  /** Opens a kind, and records it if it is new. Actor hosts call this. */
  open(kind: string, options?: OpenKindOptions): Promise<KindStore>;
  /** Whether the kind has ever been opened here. It records nothing, and creates no table. */
  has(kind: string, options?: Omit<OpenKindOptions, "shards" | "random">): Promise<boolean>;
  /** Stores a post in an open transaction of the application. The claims of a storage with this method have `posts`. */
  post?(post: Post, transaction: SqlSession): Promise<void>;
  /** Releases all claims and closes the connections that the state opened. Call it after its nodes have stopped. */
  close(): Promise<void>;
}

type StateWaitOptions = Pick<WaitOptions, "timeoutMs" | "signal">;

export interface OpenKindOptions extends StateWaitOptions {
  /** The number of shards if the kind is new (AST4). @default that of the state */
  readonly shards?: number;
  /** The node's clock. @default real time */
  readonly clock?: Clock;
  readonly random?: Random;
}

/** The stored actors of one kind. Its queries need no claim. They reject with a `FractalTreeError` during an outage. */
export interface KindStore {
  readonly kind: string;
  /** The recorded number of shards. Shards are numbered from 0. */
  readonly shards: number;
  /** Random and stored with the kind: two hosts see the same identity exactly if they share the kind's state. */
  readonly identity: string;
  /** Whether the state ends with this process. */
  readonly isVolatile: boolean;
  /**
   * Whether a query costs the same in every process. If false, a query is cheap only for the shards that this process
   * has claimed, and reads the whole log of each other shard: send it to the owners, with `shards`.
   */
  readonly isCentral: boolean;
  /** @internal */
  readonly initialContext: InitialContextStore;
  /** The limit for one actor (snapshot, note, states, tags and index together) and for one message. */
  readonly valueBytesMax: number;
  /**
   * Makes the caller the shard's only writer (AST2). Memory and PostgreSQL take the shard from its owner at once. A log
   * waits until an owner in another process has released the shard or has fallen silent. PostgreSQL ignores `signal` once
   * the statement is sent, because the caller must learn that it has taken the shard.
   */
  claim(shard: number, options?: StateWaitOptions): Promise<ShardStore>;
  /**
   * Writes the record of a host, which expires after `ttlMs`, and returns the kind's other records that have not expired.
   * Rejects if this process cannot write. Only a storage in which a claim takes a shard from a live owner needs it.
   *
   * `known` is an earlier result. The storage may return it again if only the records' `untilMs` have changed.
   */
  announce?(name: string, ttlMs: number, known?: readonly PresenceRecord[]): Promise<readonly PresenceRecord[]>;
  /**
   * Called before the first claim of a kind with `history`. A storage that has this method stores the `history` of a
   * commit, and its claims have `history`. No host runs such a kind on a storage without it.
   */
  prepareHistory?(): Promise<void>;
  /** Returns up to `limit` matching actors in the order of `compareIds`. */
  list(query: PageQuery, options?: StateWaitOptions): Promise<readonly ActorSummary[]>;
  /** As `list`, with snapshots. For the dry run of a migration. Later pages may be as old as the first. */
  scan(query: PageQuery): Promise<readonly StoredActor[]>;
  /** @internal Frees what a scan holds for its next page. Call it if you stop before the last page. */
  endScan?(): void;
  count(filter?: ActorFilter, options?: StateWaitOptions): Promise<ActorCounts>;
  /** @internal Returns the named counters by shard. A counter that was never set is left out. */
  counters(shards: readonly number[], names: readonly string[]): Promise<CountersByShard>;
  /** Returns the latest dead letters, newest first. */
  deadLetters(query: DeadLetterQuery, options?: StateWaitOptions): Promise<readonly DeadLetter[]>;
}

/** What the latest release that has hosted a kind says of its initial context. */
export interface ContextRecord {
  /** The names of the fields, sorted. */
  readonly fields: readonly string[];
  /** A hash of `migrate`; 0 if the kind has none. */
  readonly migrateHash: number;
}

export interface InitialContextStore {
  /** True if this opening has created the kind, which then has neither a record nor actors. */
  readonly isKindNew: boolean;
  /** Resolves with null if no host has written a record. It may be as old as the opening of the kind. */
  read(): Promise<ContextRecord | null>;
  write(record: ContextRecord, options?: StateWaitOptions): Promise<void>;
}

type CountersByShard = ReadonlyMap<number, ReadonlyMap<string, number>>;

/** Says that a host is running. */
export interface PresenceRecord {
  readonly name: string;
  /** When it expires, by the storage's clock. */
  readonly untilMs: number;
}

/**
 * One claim of a shard. Start a commit only after the previous one has settled; reads may run beside it.
 *
 * Reads are not fenced, and may or may not show a commit in flight. What they return may be told to a caller once a
 * later commit, which may be empty, has succeeded. They reject during an outage, and may reject once the claim has ended.
 */
export interface ShardStore {
  readonly shard: number;
  /** The fencing token: higher than that of every earlier claim of this shard. */
  readonly token: number;
  /**
   * Names the run of the database server that granted the claim. Commits can be lost only between two generations, so a
   * read or write that meets another generation fails, and ends the claim (AST5).
   */
  readonly generation?: string;
  /** The counters as they were at the claim. */
  readonly counters: ReadonlyMap<string, number>;
  /** The outbox queues that had messages at the claim. */
  readonly outboxQueues: readonly string[];
  /** Resolves when the claim is known to be over: released, fenced, or after a commit with an unknown outcome. */
  readonly ended: Promise<void>;
  /** Required if the `KindStore` has `prepareHistory`. */
  readonly history?: ShardHistory;
  /** Required if the `ActorState` has `post`. */
  readonly posts?: ShardPosts;
  /** Loads actors and looks up idempotency keys, in one round trip. */
  load(ids: readonly string[], keys?: readonly ActorKey[]): Promise<Loaded>;
  /** Stores the changes atomically (AST1). An empty commit only confirms the claim. Never rejects. */
  commit(changes: Commit): Promise<CommitOutcome>;
  /** Returns the earliest wake times up to and including `untilMs`, ordered by time and then by id. */
  wakeTimes(query: WakeQuery): Promise<readonly WakeTime[]>;
  /** Returns the messages of one queue in the order of their sequence numbers. */
  messages(query: MessageQuery): Promise<readonly StoredMessage[]>;
  /**
   * Deletes a bounded batch of the keys, actors and dead letters whose `expiresAtMs` is at or before `nowMs`. It is a
   * fenced write like `commit`, and must not overlap with one. Never rejects.
   */
  expire(nowMs: number): Promise<ExpireOutcome>;
  /** Ends the claim. Later commits are fenced. Never rejects. */
  release(): Promise<void>;
}

export type ActorStatus = "active" | "paused" | "done";
export type IndexValue = string | number | boolean | null;

/** What queries see of an actor. */
export interface ActorSummary {
  readonly id: string;
  readonly status: ActorStatus;
  /** The version of the machine that wrote the snapshot; empty if it has none. */
  readonly version: string;
  /** The number of steps that the actor has taken. */
  readonly revision: number;
  /** The paths of all active states, ancestors included: `["paid", "paid.shipped"]`. */
  readonly states: readonly string[];
  readonly tags: readonly string[];
  /** Numbers must be finite. */
  readonly index: Readonly<Record<string, IndexValue>>;
  /** Text of the runtime's own, such as why the actor is paused. */
  readonly note: string | null;
  readonly wakeAtMs: number | null;
  /** When `expire` may delete the actor. */
  readonly expiresAtMs: number | null;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}

export interface StoredActor extends ActorSummary {
  /** Names the encoding of `snapshot`. */
  readonly format: string;
  readonly snapshot: Uint8Array;
}

/** An idempotency key. Each actor has keys of its own. */
export interface ActorKey {
  readonly id: string;
  readonly key: string;
}

/** A key counts until `expire` has deleted it, even if its actor is deleted first. */
export interface StoredKey extends ActorKey {
  readonly expiresAtMs: number;
}

export interface Loaded {
  /** Actors that do not exist are left out. */
  readonly actors: ReadonlyMap<string, StoredActor>;
  /** Those of the given keys that are stored. */
  readonly keys: readonly ActorKey[];
  /** The ids that were not looked up, because the answer would have had too many bytes. Load them again. */
  readonly unread?: readonly string[];
}

/**
 * An ordered queue of messages: in the outbox one for each receiving kind, among the parked one for each actor, and among
 * the answers one for each idempotency key of an ask.
 */
export interface QueueName {
  readonly box: "outbox" | "parked" | "answers";
  readonly queue: string;
}

export interface StoredMessage extends QueueName {
  /** Above 0, and higher than that of every message that the queue holds. */
  readonly sequence: number;
  readonly data: Uint8Array;
}

/** Removes the messages of a queue up to and including a sequence number. */
export interface QueueTrim extends QueueName {
  readonly through: number;
}

export interface MessageQuery extends QueueName {
  /** Only messages with a higher sequence number. @default 0 */
  readonly after?: number;
  readonly limit: number;
  /** The limit for the data of the page, which has its first message in any case. @default no limit */
  readonly bytesMax?: number;
}

/** A message that could not be delivered. */
export interface DeadLetter {
  /** Unique in the shard. Writing the same key again replaces the dead letter. */
  readonly key: string;
  /** The id of the actor that the message was for. */
  readonly id: string;
  readonly reason: string;
  readonly data: Uint8Array;
  readonly atMs: number;
  readonly expiresAtMs: number;
}

export interface DeadLetterQuery {
  /** @default all */
  readonly shards?: readonly number[];
  readonly limit: number;
  /** The result may end with the letter whose `data` brings the total to this size. @default no limit */
  readonly bytesMax?: number;
}

/** An id appears at most once in `actors` and `deletions` together; a key, message or trimmed queue at most once. */
export interface Commit {
  /** Inserted or replaced. */
  readonly actors?: readonly StoredActor[];
  /** The ids of actors to delete. Their keys and parked messages stay. */
  readonly deletions?: readonly string[];
  /** New keys. They need no lookup first: the commit checks them (AST3). */
  readonly keys?: readonly StoredKey[];
  /** Stored keys to delete, after `keys` has been checked. */
  readonly freedKeys?: readonly ActorKey[];
  readonly messages?: readonly StoredMessage[];
  /** Applies to the messages that were stored before this commit. */
  readonly trims?: readonly QueueTrim[];
  /** Named whole numbers of the shard, such as the last sequence number sent to or received from another shard. */
  readonly counters?: ReadonlyMap<string, number>;
  readonly deadLetters?: readonly DeadLetter[];
  /** Only for a kind with `history`. */
  readonly history?: HistoryChanges | undefined;
}

/** The histories in one claimed shard. Its reads are those of a `ShardStore`: not fenced. */
export interface ShardHistory {
  /** Returns the latest incarnations of an id that have entries, the newest first. */
  incarnations(id: string, limit: number): Promise<readonly string[]>;
  /** Returns entries in the order of their revisions. */
  entries(query: EntryQuery): Promise<readonly StoredEntry[]>;
  /** As `ShardStore.expire`, for the entries whose `atMs` is at or before `untilMs`. */
  expire(untilMs: number): Promise<ExpireOutcome>;
}

export type WriteFailure =
  /** Nothing was stored, and the claim has ended. */
  | { readonly status: "fenced" }
  /** Nothing was stored. The claim goes on, so the write may be tried again. */
  | { readonly status: "failed"; readonly error: Error }
  /** The write may have been stored, or may be yet. The claim has ended: claim the shard again, then reload. */
  | { readonly status: "unknown"; readonly error: Error };

export type CommitOutcome =
  | { readonly status: "committed" }
  /** Nothing was stored, because these keys (all that are repeated) are stored already. The claim is confirmed. */
  | { readonly status: "duplicate"; readonly keys: readonly ActorKey[] }
  | WriteFailure;

export type ExpireOutcome =
  /** `ids` are the deleted actors. If `hasMore`, call `expire` again soon. */
  { readonly status: "committed"; readonly ids: readonly string[]; readonly hasMore: boolean } | WriteFailure;

export interface WakeTime {
  readonly id: string;
  readonly wakeAtMs: number;
}

export interface WakeQuery {
  readonly untilMs: number;
  /** The last entry of the previous page. */
  readonly after?: WakeTime;
  readonly limit: number;
}

/** An actor matches if it meets every condition that is given. */
export interface ActorFilter {
  /** @default all */
  readonly shards?: readonly number[];
  readonly status?: ActorStatus;
  readonly version?: string;
  /** State paths that are all active. */
  readonly states?: readonly string[];
  readonly tags?: readonly string[];
  readonly index?: Readonly<Record<string, IndexValue>>;
  /** @internal For some fields of `index`, a string that matches too. */
  readonly indexTexts?: Readonly<Record<string, string>>;
  /** The lowest `updatedAtMs`. */
  readonly updatedSinceMs?: number;
  /** Above the highest `updatedAtMs`. */
  readonly updatedBeforeMs?: number;
}

export interface PageQuery extends ActorFilter {
  /** Only rows with this `format`. A storage may ignore it. */
  readonly format?: string;
  /** Leaves out the rows whose `wakeAtMs` is exactly this long after their `updatedAtMs`. */
  readonly exceptWakeDelayMs?: number;
  /** The last id of the previous page. */
  readonly after?: string;
  readonly limit: number;
}

/** Statuses, states and versions without actors are left out. */
export interface ActorCounts {
  readonly total: number;
  readonly byStatus: ReadonlyMap<ActorStatus, number>;
  readonly byState: ReadonlyMap<string, number>;
  readonly byVersion: ReadonlyMap<string, number>;
}
