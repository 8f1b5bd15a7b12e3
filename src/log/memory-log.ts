/**
 * Logs in the memory of this process: no server, nothing to install, and nothing that outlives the process.
 *
 * Whoever has the same object shares its logs. None of them can die without the others, so that nobody is ever doubted.
 */
import type { Clock } from "../base/time/clock.js";
import { realClock } from "../base/time/real-clock.js";
import { inMicrotask } from "../base/microtask.js";
import type { Log, LogReader, OpenLog } from "./log.js";
import { processIdentity } from "./process-identity.js";

export interface MemoryLogOptions {
  /** The clock that schedules the log's deferred work; simulations pass their own. @default the process's real time */
  readonly clock?: Clock;
}

/** That of a NATS server, so that what is tried in memory works there, too. */
const RECORD_BYTES_MAX = 1_048_576;

/** Records read in one turn: whoever begins to read a long log does not hold up everything else. */
const READ_AT_ONCE = 256;

const memoryLogs = new WeakSet<object>();

/** Identifies the process with which a log's records end. Undefined for a log that may outlive this process. */
export function processOfLog(log: object): string | undefined {
  return memoryLogs.has(log) ? processIdentity() : undefined;
}

/**
 * Keeps logs in the memory of this process: the default where one process decides.
 *
 * @example
 * ```ts
 * const log = memoryLog();
 * for await (const term of elect("billing", { log })) {
 *   console.log(`term ${term.number}`);
 *   break;
 * }
 * ```
 */
export function memoryLog({ clock = realClock }: MemoryLogOptions = {}): Log {
  const logs = new Map<string, Records>();
  const log: Log = {
    silenceMs: Infinity,
    leaseMs: 10_000,
    recordBytesMax: RECORD_BYTES_MAX,
    open: (name, reader) => {
      let records = logs.get(name);
      if (records === undefined) logs.set(name, (records = new Records()));
      return new OpenMemoryLog(records, reader, clock);
    },
  };
  memoryLogs.add(log);
  return log;
}

class Records {
  readonly readers = new Set<OpenMemoryLog>();
  #kept: Uint8Array[] = [];
  /** The sequence of the first that is left. */
  first = 1;

  get end(): number {
    return this.first + this.#kept.length;
  }

  at(sequence: number): Uint8Array | undefined {
    return this.#kept[sequence - this.first];
  }

  add(record: Uint8Array): void {
    this.#kept.push(record);
    for (const reader of this.readers) reader.notify();
  }

  removeBefore(sequence: number): void {
    this.#kept = this.#kept.slice(Math.max(0, sequence - this.first));
    this.first = Math.max(this.first, sequence);
  }
}

class OpenMemoryLog implements OpenLog {
  readonly #records: Records;
  readonly #reader: LogReader;
  readonly #clock: Clock;
  #next: number;
  #isCaughtUp = false;
  #isWaiting = false;
  /** It is told to begin anew before it gets more. */
  #isStale = false;
  #isOpen = true;

  constructor(records: Records, reader: LogReader, clock: Clock) {
    this.#records = records;
    this.#reader = reader;
    this.#clock = clock;
    this.#next = records.first;
    records.readers.add(this);
    this.notify();
  }

  /** There is something to read: at the end of this job. */
  notify(): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    inMicrotask(() => this.#read());
  }

  append(record: Uint8Array): void {
    if (this.#isOpen) this.#records.add(record); // LG1
  }

  truncate(sequence: number): void {
    if (this.#isOpen) this.#records.removeBefore(sequence);
  }

  check(): void {
    // Nothing gets lost here.
  }

  reread(reason: string): void {
    if (this.#isStale) return;
    this.#isStale = true;
    this.#clock.defer(() => this.#begin(reason));
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    this.#records.readers.delete(this);
  }

  #begin(reason: string): void {
    if (!this.#isOpen) return;
    this.#next = this.#records.first;
    this.#isCaughtUp = this.#isStale = false;
    this.#reader.reset(reason);
    this.notify();
  }

  get #mayRead(): boolean {
    return this.#isOpen && !this.#isStale;
  }

  #read(): void {
    this.#isWaiting = false;
    if (this.#next < this.#records.first) this.reread("records were removed before they were read"); // L8
    const end = Math.min(this.#records.end, this.#next + READ_AT_ONCE);
    while (this.#mayRead && this.#next < end) {
      const sequence = this.#next++;
      this.#reader.record(this.#records.at(sequence) as Uint8Array, sequence);
    }
    if (!this.#mayRead) return;
    if (this.#next < this.#records.end) this.#readOn();
    else this.#tellCaughtUp();
  }

  #readOn(): void {
    this.#isWaiting = true;
    this.#clock.defer(() => this.#read());
  }

  #tellCaughtUp(): void {
    if (this.#isCaughtUp) return;
    this.#isCaughtUp = true;
    this.#reader.caughtUp(0);
  }
}
