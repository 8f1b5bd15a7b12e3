/**
 * One reader and writer of a log in PostgreSQL. It runs one statement at a time.
 *
 * PL1. Records that directly follow the reader's position are delivered from memory once they are committed.
 * PL2. Before it delivers more, it checks that the latest record that it delivered is still stored (L8).
 * PL3. Records whose append failed are dropped. Their writer sends them again (LG1).
 * PL4. Truncated records are deleted in batches that take turns with appends, so a large log delays no heartbeat.
 * PL5. A standby reads only once for each of the leader's heartbeats while the log is quiet and the leader is heard by
 *      other means, which would also announce its resignation.
 * PL6. An append locks the log's row until it has committed, so a standby's question (L5) would delay a slow leader and
 *      cause more questions. A question therefore waits for the append in flight, and is dropped if that answers it.
 */
import { sleep } from "../../base/async/sleep.js";
import { toError, withCode } from "../../base/mishaps.js";
import { isOutage } from "../../base/postgres/errors.js";
import { randomId } from "../../base/time/clock.js";
import { realClock } from "../../base/time/real-clock.js";
import type { OpenLog } from "../log.js";
import { decodeRecord } from "../record-codec.js";
import type { LogTable, Page, Position } from "./log-table.js";
import type { HintedReader } from "../leader-hints.js";

export interface OpenPostgresLogOptions {
  readonly name: string;
  readonly table: LogTable;
  readonly reader: HintedReader;
  readonly silenceMs: number;
  readonly pollMs: number;
  readonly warn: (cause: unknown, what: string) => void;
}

interface Outage {
  readonly sinceMs: number;
  /** A read does not end such an outage: a full or read-only database still answers reads. */
  hasFailedWrites: boolean;
  isReported: boolean;
}

const START: Position = { sequence: 0, stamp: "" };
const APPEND_BYTES = 4 * 1_048_576;
const RETRY_MS = 250;
/** An outage becomes a warning after so many times `silenceMs`. */
const QUIET_SILENCES = 3;
/** A read of more than this is not only heartbeats and renewals. */
const IDLE_READ_BYTES_MAX = 4_096;
/** After a larger read, an append or a `check`, the log counts as busy for so many times `silenceMs`. */
const BUSY_SILENCES = 5;

export class OpenPostgresLog implements OpenLog {
  /** Resolves when the log is closed and its last statement has ended. */
  readonly ended: Promise<void>;
  lagMs = 0;
  readonly #options: OpenPostgresLogOptions;
  #position = START;
  #waiting: Uint8Array[] = [];
  #question: Uint8Array | null = null;
  #truncateBefore = 0;
  #needsPruning = false;
  #isAppending = false;
  #outage: Outage | null = null;
  #isCaughtUp = false;
  /** There may be records that the reader has not got. */
  #isBehind = true;
  /** The reason for a reset that the reader has yet to be told of. */
  #resetReason: string | null = null;
  #doubtMs = 0;
  #busyMs = realClock.now();
  #isClosed = false;
  #wake = (): void => {};

  constructor(options: OpenPostgresLogOptions) {
    this.#options = options;
    this.ended = this.#run();
  }

  append(record: Uint8Array): void {
    if (this.#isClosed) return;
    if (this.#options.reader.isHolder === false && isQuestion(record)) this.#question = record;
    else this.#waiting.push(record);
    this.#busyMs = realClock.now();
    this.#wake();
  }

  truncate(sequence: number): void {
    this.#truncateBefore = sequence;
    this.#wake();
  }

  check(): void {
    this.#busyMs = realClock.now();
    this.#isBehind = true;
    this.#wake();
  }

  reread(reason: string): void {
    this.#resetReason ??= reason;
    this.#wake();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#wake();
    return this.ended;
  }

  async #run(): Promise<void> {
    while (!this.#isClosed) {
      // The reader is never called from within its own call, and the records of one iteration share a statement.
      await new Promise<void>((resolve) => realClock.defer(resolve));
      await this.#step().catch((error: unknown) => this.#failed(error));
    }
  }

  async #step(): Promise<void> {
    if (this.#isClosed) return;
    if (this.#resetReason !== null) return this.#reset(this.#resetReason);
    if (this.#isBehind) return this.#read();
    if (this.#truncateBefore > 0) return this.#truncate();
    if (this.#waiting.length === 0 && this.#question !== null) return this.#ask();
    if (this.#waiting.length === 0 && !this.#needsPruning) return this.#idle();
    if (this.#waiting.length > 0) await this.#append();
    if (this.#needsPruning) await this.#prune(); // PL4
  }

  #idle(): Promise<void> {
    const { pollMs, silenceMs } = this.#options;
    const sinceMs = realClock.now();
    const isQuiet =
      sinceMs - this.#busyMs > BUSY_SILENCES * silenceMs && this.#options.reader.hints?.isLeaderHeard() === true;
    const standbyMs = isQuiet ? silenceMs / 3 : pollMs; // PL5
    // A leader reads with each of its heartbeats.
    const delayMs = this.#options.reader.isHolder === true ? silenceMs / 2 : standbyMs;
    return new Promise((resolve) => {
      const timer = realClock.setTimeout(() => {
        this.#isBehind = true;
        this.#wake();
      }, delayMs);
      this.#wake = () => {
        this.#wake = () => {};
        this.lagMs = Math.max(0, Math.min(realClock.now() - sinceMs, standbyMs) - pollMs);
        realClock.clearTimeout(timer);
        resolve();
      };
    });
  }

  async #ask(): Promise<void> {
    this.#isAppending = true;
    await this.#options.table.waitForAppend(); // PL6
    this.#isAppending = false;
    await this.#read();
    if (this.#question === null || !this.#mayDeliver) return;
    this.#waiting.unshift(this.#question);
    await this.#append();
    // This also drops a repetition that has come during the commit.
    this.#question = null;
  }

  async #append(): Promise<void> {
    let bytes = 0;
    const count = this.#waiting.findIndex((record) => (bytes += record.length) > APPEND_BYTES);
    const records = this.#waiting.splice(0, count === -1 ? Infinity : Math.max(1, count)); // PL3
    const stamp = randomId(Math.random, 12);
    this.#isAppending = true;
    const before = await this.#options.table.append(records, stamp);
    this.#isAppending = false;
    this.#outage = null;
    if (before.sequence !== this.#position.sequence || before.stamp !== this.#position.stamp) return this.check();
    for (const record of records) this.#deliver(record, { sequence: this.#position.sequence + 1, stamp }); // PL1
  }

  async #truncate(): Promise<void> {
    const sequence = this.#truncateBefore;
    this.#truncateBefore = 0;
    await this.#options.table.truncate(sequence, this.#position);
    this.#needsPruning = true;
  }

  /** After a failure, the rest is left to the next truncation. */
  async #prune(): Promise<void> {
    this.#needsPruning = false;
    this.#needsPruning = await this.#options.table.prune();
  }

  async #read(): Promise<void> {
    // Before the statement, so that a `check` while it runs leads to another one.
    this.#isBehind = false;
    const page = await this.#options.table.read(this.#position.sequence);
    if (this.#outage?.hasFailedWrites === false) this.#outage = null;
    if (!this.#mayDeliver || !this.#isStillStored(page)) return;
    if (this.#position === START && page.first > 1) this.#options.reader.shortened?.();
    const bytes = page.records.reduce((sum, [, , hex]) => sum + hex.length / 2, 0);
    if (bytes > IDLE_READ_BYTES_MAX) this.#busyMs = realClock.now();
    for (const [sequence, stamp, hex] of page.records) {
      this.#deliver(Buffer.from(hex, "hex"), { sequence, stamp });
    }
    if (page.records.length > 0 && this.#position.sequence < page.last) this.#isBehind = true;
    else if (!this.#isCaughtUp && this.#mayDeliver) this.#catchUp();
  }

  #isStillStored(page: Page): boolean {
    const { sequence, stamp } = this.#position;
    if (sequence === 0 || page.stamp === stamp) return true; // PL2
    if (page.first > sequence) this.reread("records were removed before they were read");
    else this.#lost();
    return false;
  }

  #lost(): void {
    const { name, silenceMs } = this.#options;
    // The leader of the lost records may not have noticed yet.
    this.#doubtMs = silenceMs;
    const what = "the database was restored, or failed over to a standby that lacked commits";
    const error = new Error(`${what}; the log continues from what is left, so check what was decided last`);
    this.#options.warn(withCode(error, "LOG_RECORDS_LOST"), `the log ${name} has lost records`);
    this.reread("the database has lost records");
  }

  get #mayDeliver(): boolean {
    return !this.#isClosed && this.#resetReason === null;
  }

  #deliver(record: Uint8Array, position: Position): void {
    if (!this.#mayDeliver) return;
    this.#position = position;
    if (this.#question !== null && !isQuestion(record)) this.#question = null; // PL6
    this.#options.reader.record(record, position.sequence);
  }

  #catchUp(): void {
    const doubtMs = this.#doubtMs;
    this.#isCaughtUp = true;
    this.#doubtMs = 0;
    this.#options.reader.caughtUp(doubtMs);
  }

  #reset(reason: string): void {
    this.#position = START;
    this.#waiting = [];
    this.#question = null;
    this.#truncateBefore = 0;
    this.#isCaughtUp = false;
    this.#isBehind = true;
    this.#resetReason = null;
    this.#options.reader.reset(reason);
  }

  async #failed(error: unknown): Promise<void> {
    if (this.#isClosed) return;
    this.#waiting = []; // PL3
    this.#question = null;
    this.#isBehind = true;
    if (isOutage(error)) this.#noteOutage(error);
    else this.#options.reader.failed(toError(error));
    this.#isAppending = false;
    await sleep(realClock, RETRY_MS);
  }

  #noteOutage(error: unknown): void {
    const { name, silenceMs } = this.#options;
    const outage = (this.#outage ??= { sinceMs: realClock.now(), hasFailedWrites: false, isReported: false });
    outage.hasFailedWrites ||= this.#isAppending;
    if (outage.isReported || realClock.now() - outage.sinceMs < QUIET_SILENCES * silenceMs) return;
    outage.isReported = true;
    this.#options.warn(error, `the log ${name} waits for PostgreSQL`);
  }
}

function isQuestion(bytes: Uint8Array): boolean {
  const decoded = decodeRecord(bytes);
  return decoded !== null && "record" in decoded && decoded.record.kind === "ask";
}
