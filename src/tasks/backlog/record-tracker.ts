/**
 * Knows, during one term, which tasks in memory have changed since their records were written, and when each is due.
 *
 * Records wait a moment, so that they are written in batches and a short task is written once. For the same reason the
 * row of an admitted task stays in the backlog until its record takes its place.
 *
 * Call `take` before the decision that copies the tasks, so that a later change marks its task again. Then call `written`
 * if the write has succeeded, and `putBack` in any case.
 */
import {
  type ChangedTasks,
  INBOX,
  type Pending,
  type Receipt,
  type RecordsRequest,
  type StoredRow,
} from "../../../machines/tasks/backlog/contract.js";
import type { Clock } from "../../base/time/clock.js";
import type { NumberedRecord } from "./table.js";

interface Unwritten {
  /** Orders the tasks that were created in one millisecond. */
  readonly number: number;
  readonly dueMs: number;
}

/** The tasks of one write. */
export interface Batch {
  readonly request: RecordsRequest;
  readonly taken: Map<string, Unwritten>;
}

/** Together they keep the table less than two seconds behind. */
const UNFINISHED_DELAY_MS = 1_000;
const ENDED_DELAY_MS = 500;
/** So many ended tasks are written at once. */
const ENDED_DUE = 500;
const BATCH_BYTES_MAX = 2_097_152;
/** Beyond either, new tasks wait for the table. */
const BEHIND_TASKS = 20_000;
const BEHIND_BYTES = 33_554_432;
const NUMBERS_PER_MS = 1_000;

export class RecordTracker {
  readonly #clock: Clock;
  readonly #batchMax: number;
  /** An id is in at most one of these three, and each is in the order in which its tasks are due. */
  readonly #overdue = new Map<string, Unwritten>();
  readonly #ended = new Map<string, Unwritten>();
  readonly #unfinished = new Map<string, Unwritten>();
  /** The ids of rows that the next write may delete. Their records go with it, so that no task is in neither table. */
  readonly #expected = new Set<string>();
  /** Those that were added since the latest `take`. Its write does not delete their rows. */
  readonly #expectedLater = new Set<string>();
  /** The numbers of the rows that stay until their records are due, by id. */
  readonly #deferred = new Map<string, number>();
  /** It starts from the time, so that terms do not share numbers. */
  #lastNumber: number;
  /** The mean size of the latest write's records. */
  #recordBytes = 0;

  constructor(clock: Clock, batchMax: number) {
    this.#clock = clock;
    this.#batchMax = batchMax;
    this.#lastNumber = Math.floor(clock.wallNow()) * NUMBERS_PER_MS;
  }

  /** Zero or less if a write is due. */
  get dueInMs(): number {
    if (this.isOverdue || this.#hasEndedBatch) return 0;
    return Math.min(firstDueMs(this.#ended), firstDueMs(this.#unfinished)) - this.#clock.now();
  }

  get isOverdue(): boolean {
    return this.#overdue.size > 0;
  }

  /** Whether the ended tasks that wait for their write take too much memory. */
  get isBehind(): boolean {
    const count = this.#overdue.size + this.#ended.size;
    return count > BEHIND_TASKS || count * this.#recordBytes > BEHIND_BYTES;
  }

  get deferredRows(): number {
    return this.#deferred.size;
  }

  get #hasEndedBatch(): boolean {
    return this.#ended.size >= ENDED_DUE || this.#ended.size * this.#recordBytes > BATCH_BYTES_MAX;
  }

  changed({ unfinished, ended }: Pick<ChangedTasks, "unfinished" | "ended">): void {
    const nowMs = this.#clock.now();
    for (const id of unfinished) {
      if (this.#isUnwritten(id)) continue;
      this.#unfinished.set(id, { number: this.#nextNumber(), dueMs: nowMs + UNFINISHED_DELAY_MS });
    }
    for (const id of ended) {
      if (this.#ended.has(id) || this.#overdue.has(id)) continue;
      const number = this.#unfinished.get(id)?.number ?? this.#nextNumber();
      this.#unfinished.delete(id);
      this.#ended.set(id, { number, dueMs: nowMs + ENDED_DELAY_MS });
    }
  }

  /** Makes the changes so far due at once. */
  hurry(scope: "ended" | "all"): void {
    for (const waiting of scope === "all" ? [this.#ended, this.#unfinished] : [this.#ended]) {
      for (const [id, unwritten] of waiting) this.#overdue.set(id, unwritten);
      waiting.clear();
    }
  }

  /** Call it before a decision that may take these rows. */
  expect(rows: Iterable<StoredRow>): void {
    for (const { id } of rows) {
      this.#expected.add(id);
      this.#expectedLater.add(id);
    }
  }

  /** Call it when there is nothing to write, which shows that none of the expected rows was taken. */
  expectNothing(): void {
    this.#expected.clear();
    this.#expectedLater.clear();
  }

  /** Call it once the admission of these rows counts. */
  defer(rows: readonly StoredRow[]): void {
    for (const { id, number } of rows) {
      if (!this.#isUnwritten(id)) continue;
      this.#expected.delete(id);
      this.#deferred.set(id, number);
    }
  }

  /** Makes the next write delete all rows that were taken. */
  stopDeferring(): void {
    for (const id of this.#deferred.keys()) this.#expected.add(id);
    this.#deferred.clear();
  }

  take(): Batch {
    const nowMs = this.#clock.now();
    const taken = new Map<string, Unwritten>();
    const takeUntil = (waiting: Map<string, Unwritten>, untilMs: number): void => {
      for (const [id, unwritten] of waiting) {
        if (taken.size >= this.#batchMax || unwritten.dueMs > untilMs) return;
        waiting.delete(id);
        taken.set(id, unwritten);
      }
    };
    takeUntil(this.#overdue, Infinity);
    if (this.#hasEndedBatch || firstDueMs(this.#ended) <= nowMs) takeUntil(this.#ended, Infinity);
    if (firstDueMs(this.#unfinished) <= nowMs) takeUntil(this.#unfinished, nowMs + UNFINISHED_DELAY_MS / 2);
    const ids = [...taken.keys()];
    this.#expectedLater.clear();
    for (const id of this.#expected) {
      const unwritten = this.#remove(id);
      if (unwritten !== undefined) taken.set(id, unwritten);
    }
    return { request: { ids, required: [...this.#expected], bytesMax: BATCH_BYTES_MAX }, taken };
  }

  numbered({ taken }: Batch, { records }: Pending): readonly NumberedRecord[] {
    return records.map((record) => ({ record, number: taken.get(record.id)?.number ?? this.#nextNumber() }));
  }

  /** Returns the receipts whose rows this write deletes. A deferred row goes as soon as the write says anything of its id. */
  dueReceipts({ receipts, rows, records, absent, deleted }: Pending): readonly Receipt[] {
    if (this.#deferred.size === 0) return receipts;
    for (const { id } of [...rows, ...records]) this.#release(id);
    for (const id of absent) this.#release(id);
    for (const [id] of deleted) this.#release(id);
    const staying = new Set(this.#deferred.values());
    return receipts.filter(([lane, number]) => lane === INBOX || !staying.has(number));
  }

  written(batch: Batch, { records, absent }: Pending): void {
    for (const { id } of records) batch.taken.delete(id);
    for (const id of absent) batch.taken.delete(id);
    if (records.length > 0) this.#recordBytes = records.reduce((sum, { bytes }) => sum + bytes, 0) / records.length;
    this.#expected.clear();
    for (const id of this.#expectedLater) this.#expected.add(id);
  }

  /** The tasks of the batch that were not written are the first of the next write. */
  putBack({ taken }: Batch): void {
    for (const [id, unwritten] of taken) {
      this.#remove(id);
      this.#overdue.set(id, unwritten);
    }
  }

  #release(id: string): void {
    if (this.#deferred.delete(id)) this.#expected.add(id);
  }

  #isUnwritten(id: string): boolean {
    return this.#unfinished.has(id) || this.#ended.has(id) || this.#overdue.has(id);
  }

  #remove(id: string): Unwritten | undefined {
    const unwritten = this.#unfinished.get(id) ?? this.#ended.get(id) ?? this.#overdue.get(id);
    if (unwritten === undefined) return undefined;
    for (const waiting of [this.#unfinished, this.#ended, this.#overdue]) waiting.delete(id);
    return unwritten;
  }

  #nextNumber(): number {
    this.#lastNumber += 1;
    return this.#lastNumber;
  }
}

function firstDueMs(waiting: ReadonlyMap<string, Unwritten>): number {
  return waiting.values().next().value?.dueMs ?? Infinity;
}
