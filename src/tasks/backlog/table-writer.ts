/**
 * Brings the backlog's tables up to date with the log. One statement inserts the outbox, deletes the rows that have
 * receipts, and writes the records of changed tasks. Then the oldest ended tasks are evicted from memory.
 *
 * BKW1. It writes only what the log has confirmed. A former root's decisions are stored, but do not count.
 * BKW2. Each write moves the table's position, and does nothing from another one. So a row is inserted once, and no
 *       record goes back, however late a former root's statement arrives.
 * BKW3. The position is read before the log confirms, so a table that does not fit the log is not a successor's work.
 * BKW4. Unless the table is known to have all its earlier writes, the writer compares every record with memory again.
 *
 * Calls of `flush`, `drain`, `keepUp` and `purge` must each run in a turn.
 */
import type { Pending, Receipt, Tombstone } from "../../../machines/tasks/backlog/contract.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import type { Clock } from "../../base/time/clock.js";
import type { MachineCalls } from "./machine-calls.js";
import { RecordCache, type RecordLimits } from "./record-cache.js";
import { RecordPurge } from "./record-purge.js";
import { type Batch, RecordTracker } from "./record-tracker.js";
import type { BacklogTable, Position, TableChange } from "./table.js";
import type { Turns } from "./turns.js";

export interface TableWriterPort {
  readonly clock: Clock;
  readonly log: string;
  readonly term: number;
  readonly table: BacklogTable;
  readonly machine: MachineCalls;
  readonly turns: Turns;
  readonly recordLimits?: RecordLimits | undefined;
  /** The table did not fit the log, and this many rows were moved to the inbox. */
  rebuilt(rows: number): void;
  /** A row was inserted that has to be read again at this time. */
  willWake(wakeMs: number): void;
}

const RECORD_LIMITS: RecordLimits = { cachedMax: 2_000, cachedBytesMax: 8_388_608, batchMax: 2_000 };
/** So that the decision fits into a record of the log (TK7). */
const EVICTED_MAX = 200;
const NO_CHANGE = { rows: [], receipts: [], records: [], absent: [], deleted: [] } as const;

export class TableWriter {
  /** The highest number of a lane that a write may have reached. Newer lanes have higher numbers. */
  newestLane = 0;
  readonly tracker: RecordTracker;
  readonly cache: RecordCache;
  readonly #port: TableWriterPort;
  readonly #purges: readonly RecordPurge[];
  /** Null while it is unknown. */
  #position: Position | null = null;
  /** Where its latest write has left the table. Null until it has written to the table as it now is. */
  #written: Position | null = null;
  /** Resolves when the tracker has the tasks again that the latest eviction has left in memory. */
  #eviction: Promise<unknown> = Promise.resolve();
  /** What the running call of `drain` has to write. */
  #draining: "ended" | "all" | null = null;
  /** The tasks that earlier terms have deleted. Null once the inbox was searched for duplicates. */
  #deletedEarlier: Promise<readonly Tombstone[]> | null = null;
  /** True during a write that began at a known position. */
  #isAdvancing = false;

  constructor(port: TableWriterPort) {
    const { clock, table, machine, recordLimits = RECORD_LIMITS } = port;
    this.#port = port;
    this.tracker = new RecordTracker(clock, recordLimits.batchMax);
    this.cache = new RecordCache(recordLimits);
    const purgeOf = (of: "dead" | "other", states: readonly TaskState[]): RecordPurge => {
      const retention = () => machine.peek({ type: "backlog.retention" })[of];
      return new RecordPurge({ clock, table, cache: this.cache, states, retention });
    };
    this.#purges = [purgeOf("dead", ["dead"]), purgeOf("other", ["completed", "cancelled", "expired"])];
  }

  /** Call it before the term has forgotten any task. */
  async open(): Promise<void> {
    if (this.#port.table.dropDuplicates === undefined) return;
    this.#deletedEarlier = this.#port.machine.decide({ type: "backlog.tombstones" });
    await this.#deletedEarlier;
  }

  /** When `keepUp` or `purge` will have work, unless something changes. */
  get dueInMs(): number {
    return Math.min(this.tracker.dueInMs, ...this.#purges.map(({ dueInMs }) => dueInMs));
  }

  /**
   * Afterwards the backlog has all that was decided before the call. With `mayDefer`, it may still have the rows of
   * admitted tasks: these have receipts, and come before the next rows of their lanes.
   */
  async flush({ mayDefer = false } = {}): Promise<void> {
    if (!mayDefer) this.tracker.stopDeferring();
    if (this.#isPending()) await this.#writeOnce();
    while (this.tracker.isBehind) await this.#writeOnce();
  }

  /** Whether the table is known to fit the log. Each row is then in the table or the outbox, or has a receipt. */
  get isVerified(): boolean {
    return this.#position !== null || this.#isAdvancing;
  }

  /** Writes only if it is unknown whether the table fits the log, as at the start of a term and after a failure. */
  async verify(): Promise<void> {
    if (this.#position === null) await this.#writeOnce();
  }

  /** As `flush`. Afterwards the table also has the record of each ended task in memory, or of each task there. */
  async drain(scope: "ended" | "all"): Promise<void> {
    this.tracker.stopDeferring();
    await this.#port.turns.awaitCommit(this.#eviction);
    this.#draining = scope;
    try {
      this.tracker.hurry(scope);
      await this.flush({ mayDefer: true });
      do {
        while (this.tracker.isOverdue) await this.#writeOnce();
        await this.#port.turns.awaitCommit(this.#eviction);
      } while (this.tracker.isOverdue);
    } finally {
      this.#draining = null;
    }
  }

  /** Makes one write, if the backlog has changed or records are due. */
  async keepUp(): Promise<void> {
    if (this.#isPending() || this.tracker.dueInMs <= 0) await this.#writeOnce();
  }

  /** Deletes one batch of the records whose retention is over, if there are any. */
  async purge(): Promise<void> {
    for (const purge of this.#purges) {
      if (this.#position === null || purge.dueInMs > 0) continue;
      const isAtPosition = await this.#port.turns.awaitCommit(purge.run(this.#position));
      if (!isAtPosition) this.#position = null;
    }
  }

  #isPending(): boolean {
    if (this.#position === null) return true;
    const isPending = this.#port.machine.peek({ type: "backlog.isPending", deferred: this.tracker.deferredRows });
    if (!isPending) this.tracker.expectNothing();
    return isPending;
  }

  async #writeOnce(): Promise<void> {
    const { machine, turns } = this.#port;
    do {
      const known = this.#position;
      this.#position = null;
      const position = known ?? (await this.#readPosition()); // BKW3
      const batch = this.tracker.take();
      this.#isAdvancing = known !== null;
      try {
        const pending = await turns.awaitCommit(machine.decide({ type: "backlog.pending", ...batch.request })); // BKW1
        if (fits(position, pending)) this.#position = await this.#write(position, pending, batch);
        else await this.#rebuild(position, pending);
      } finally {
        this.#isAdvancing = false;
        this.tracker.putBack(batch);
      }
    } while (this.#position === null);
  }

  async #readPosition(): Promise<Position> {
    const { log, table } = this.#port;
    const position = await table.position(log);
    await this.#dropDuplicates();
    if (!follows(position, this.#written)) await this.#resync(); // BKW4
    return position;
  }

  /** Precedes the term's first write, which deletes old records. It is tried once, so that a huge inbox stops no root. */
  async #dropDuplicates(): Promise<void> {
    const deleted = this.#deletedEarlier;
    this.#deletedEarlier = null;
    if (deleted !== null) await this.#port.table.dropDuplicates?.((await deleted).map(([id]) => id));
  }

  /** An unfinished record whose task memory lacks is deleted when its turn comes. */
  async #resync(): Promise<void> {
    const { table, machine } = this.#port;
    this.#written = null;
    const recorded = await table.unfinishedIds();
    this.cache.clear();
    for (const purge of this.#purges) purge.reset();
    this.tracker.changed(machine.peek({ type: "backlog.tasks" }));
    this.tracker.changed({ unfinished: recorded, ended: [] });
    if (this.#draining !== null) this.tracker.hurry(this.#draining);
  }

  /** Returns null if another root has written meanwhile. */
  async #write(from: Position, pending: Pending, batch: Batch): Promise<Position | null> {
    const { table, machine, turns } = this.#port;
    const change = this.#changeOf(from, pending, batch);
    const { flushed, rows, receipts, records, absent } = change;
    const { deleted } = pending;
    const logged = pending.rows.length + receipts.length + deleted.length;
    // The first write is made in any case, because it fences the former root.
    const isNeeded = this.#written === null || logged + records.length + absent.length > 0;
    if (isNeeded && !(await turns.awaitCommit(table.write(from, change)))) return null; // BKW2
    this.tracker.written(batch, pending);
    if (!isNeeded) return from;
    this.#written = after(from, change);
    for (const { wakeMs } of rows) if (wakeMs !== null) this.#port.willWake(wakeMs);
    // If this decision does not count, the next flush finds the table ahead and repeats it.
    if (logged > 0) machine.decide({ type: "backlog.written", flushed, receipts, deleted }).catch(() => {});
    this.cache.written(pending);
    if (records.length > 0) this.#evict(); // BKL5
    return this.#written;
  }

  #changeOf(from: Position, pending: Pending, batch: Batch): TableChange {
    const taken = new Set(pending.rows.length === 0 ? [] : pending.receipts.map(nameOf));
    const rows = pending.rows.filter(({ lane, number }) => number > from.flushed && !taken.has(nameOf([lane, number])));
    for (const { lane } of rows) this.newestLane = Math.max(this.newestLane, lane);
    const upserted = new Set(pending.records.map(({ id }) => id));
    const replaced = [...pending.deleted.map(([id]) => id), ...rows.map(({ id }) => id)];
    return {
      flushed: pending.rows.reduce((last, { number }) => Math.max(last, number), from.flushed),
      rows,
      receipts: this.tracker.dueReceipts(pending),
      records: this.tracker.numbered(batch, pending),
      absent: pending.absent,
      deleted: replaced.filter((id) => !upserted.has(id)),
    };
  }

  /** It does not wait for the log. A task that stays in memory is written again, which brings it back into the cache. */
  #evict(): void {
    const { machine } = this.#port;
    const deleted = new Set(machine.peek({ type: "backlog.tombstones" }).map(([id]) => id));
    const excess = this.cache.takeExcess(deleted);
    for (const purge of this.#purges) purge.grown(excess);
    const evictions: Promise<void>[] = [];
    for (let start = 0; start < excess.length; start += EVICTED_MAX) {
      const ids = excess.slice(start, start + EVICTED_MAX).map(({ id }) => id);
      const staying = machine.decide({ type: "backlog.evict", ids }).catch(() => ids);
      evictions.push(staying.then((ended) => this.#writeAgain(ended)));
    }
    if (evictions.length > 0) this.#eviction = Promise.all(evictions);
  }

  #writeAgain(ended: readonly string[]): void {
    if (ended.length === 0) return;
    this.tracker.changed({ unfinished: [], ended });
    this.tracker.hurry("ended");
  }

  /** The log or the table was restored or lost without the other. The rows are created again, from the inbox. */
  async #rebuild(from: Position, { receipts }: Pending): Promise<void> {
    const { term, table, machine } = this.#port;
    this.#written = null;
    this.#isAdvancing = false;
    this.tracker.stopDeferring();
    const emptying = { ...NO_CHANGE, flushed: -term, receipts };
    if (!(await table.write(from, emptying))) return;
    const moving = after(from, emptying);
    let total = 0;
    for (let count = 1; count > 0; total += count) count = await table.moveToInbox(moving);
    const flushed = await machine.decide({ type: "backlog.reset" });
    if (await table.write(moving, { ...NO_CHANGE, flushed })) this.#port.rebuilt(total);
  }
}

function nameOf(receipt: Receipt): string {
  return receipt.join();
}

function after({ recorded, generation }: Position, { flushed }: TableChange): Position {
  return { flushed, recorded: recorded + 1, generation };
}

/** A position is ahead of the latest known write if the answer to a later one was lost. */
function follows({ recorded, generation }: Position, written: Position | null): boolean {
  return written?.generation === generation && recorded >= written.recorded;
}

/** The table is ahead of the log if a root has ended between its write and the decision that records the write. */
function fits({ flushed }: Position, pending: Pending): boolean {
  return (
    flushed === pending.flushed ||
    pending.rows.some(({ number }) => number === flushed) ||
    pending.receipts.some(([, number]) => number === flushed)
  );
}
