/**
 * Follows a running log and keeps its records, so that a backup can choose its end later, whatever the leader truncates
 * meanwhile. The records stay encoded, outside the heap: a backup has recordings of all logs at once.
 */
import type { Deadline } from "../../base/async/deadline.js";
import { LogDamagedError } from "../../base/errors.js";
import type { Log, LogReader, OpenLog } from "../log.js";
import { Replay } from "./image.js";

export interface RecordedLog {
  /** Whether records before the first one had been removed. */
  readonly isShortened: boolean;
  readonly records: readonly { readonly bytes: Uint8Array; readonly sequence: number }[];
}

export class Recording implements LogReader {
  /** How often the log had to be read again from its beginning. */
  resets = 0;
  readonly #name: string;
  readonly #deadline: Deadline;
  readonly #onRead: (bytes: number) => void;
  readonly #open: OpenLog;
  #records: RecordedLog["records"][number][] = [];
  #isShortened = false;
  /** Checks that the copy which is read has a whole state. Null once it has. */
  #check: Replay | null;
  #wake: () => void = () => {};

  constructor(log: Log, name: string, deadline: Deadline, onRead: (bytes: number) => void) {
    this.#name = name;
    this.#deadline = deadline;
    this.#onRead = onRead;
    this.#check = new Replay(name);
    this.#open = log.open(name, this);
  }

  /** The sequence of the latest record, or 0. */
  get end(): number {
    return this.#records.at(-1)?.sequence ?? 0;
  }

  /** Resolves once it has caught up and has the record of this sequence, or has begun again and caught up. */
  async reach(sequence: number): Promise<void> {
    const { resets } = this;
    while (this.#check !== null || (this.end < sequence && this.resets === resets))
      await this.#deadline.race(new Promise<void>((resolve) => (this.#wake = resolve)));
  }

  upTo(end: number): RecordedLog {
    return { isShortened: this.#isShortened, records: this.#records.filter(({ sequence }) => sequence <= end) };
  }

  append(bytes: Uint8Array): void {
    this.#open.append(bytes);
  }

  close(): Promise<void> {
    return this.#open.close();
  }

  record(bytes: Uint8Array, sequence: number): void {
    try {
      this.#check?.read(bytes);
    } catch (error) {
      return this.failed(error as Error);
    }
    this.#records.push({ bytes, sequence });
    this.#onRead(bytes.length);
    this.#wake();
  }

  shortened(): void {
    this.#isShortened = true;
    this.#check?.replica.expectSnapshot();
  }

  caughtUp(): void {
    if (this.#check?.replica.isWhole === false) {
      if (this.#open.incomplete === undefined) return this.failed(new LogDamagedError(this.#name));
      return this.#open.incomplete();
    }
    this.#check = null;
    this.#wake();
  }

  reset(): void {
    this.resets += 1;
    this.#records = [];
    this.#isShortened = false;
    this.#check = new Replay(this.#name);
  }

  failed(error: Error): void {
    this.#deadline.end(error);
  }
}

const ignore = (): void => {};

/** Returns logs that can only be read. A name without a recording is an empty log. */
export function playBack(recorded: ReadonlyMap<string, RecordedLog>): Log {
  const open: Log["open"] = (name, reader) => {
    const { isShortened = false, records = [] } = recorded.get(name) ?? {};
    queueMicrotask(() => {
      if (isShortened) reader.shortened?.();
      for (const { bytes, sequence } of records) reader.record(bytes, sequence);
      reader.caughtUp(0);
    });
    return { append: ignore, truncate: ignore, check: ignore, reread: ignore, close: async () => {} };
  };
  return { silenceMs: Infinity, leaseMs: Infinity, recordBytesMax: 0, open };
}
