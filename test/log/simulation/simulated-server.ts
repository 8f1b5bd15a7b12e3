/**
 * A server of logs in virtual time, with what real ones do: records arrive late, twice, or never; readers lag behind; streams
 * are made anew or restored from a backup. It keeps the port's promises and nothing beyond them.
 */
import type { Random } from "../../../src/index.js";
import type { SimulatedClock } from "../../../src/testing/index.js";

export interface StoredRecord {
  readonly sequence: number;
  readonly bytes: Uint8Array;
}

/** Who reads, as far as the server knows. */
export interface StreamReader {
  added(record: StoredRecord): void;
  /** Of what was read there may be less now; `kept` is the last sequence that is still the same. */
  changed(kept: number): void;
}

export interface ServerWatch {
  added(bytes: Uint8Array): void;
  /** So many of the records that it was told are left. */
  cut(left: number): void;
}

export class SimulatedServer {
  readonly clock: SimulatedClock;
  readonly random: Random;
  readonly readers = new Set<StreamReader>();
  readonly #watch: ServerWatch;
  /** Those made later are not those written to before. */
  #stream = 1;
  #bornMs: number;
  /** Counts how often it lost something: requests that were under way are lost with it. */
  #losses = 0;
  /** No faults happen any more. */
  isCalm = false;
  /** How long a commit takes, in milliseconds. */
  commitMs = 0;
  #lockedUntilMs = 0;
  #records: StoredRecord[] = [];
  #first = 1;
  /** Which was the first record when each was written: a backup has them all. */
  #firsts: number[] = [];

  constructor(clock: SimulatedClock, random: Random, watch: ServerWatch) {
    this.clock = clock;
    this.random = random;
    this.#watch = watch;
    this.#bornMs = -Infinity;
  }

  get stream(): number {
    return this.#stream;
  }

  get ageMs(): number {
    return this.clock.now() - this.#bornMs;
  }

  get first(): number {
    return this.#first;
  }

  get last(): number {
    return this.#records.length;
  }

  at(sequence: number): StoredRecord {
    return this.#records[sequence - 1] as StoredRecord;
  }

  add(stream: number, bytes: Uint8Array): void {
    if (stream !== this.#stream) return;
    const record = { sequence: this.#records.length + 1, bytes };
    this.#records.push(record);
    this.#firsts.push(this.#first);
    this.#watch.added(bytes);
    for (const reader of this.readers) reader.added(record);
  }

  /** Slows the commits for a while, to either side of what a leader tolerates. Returns a line for the journal. */
  slowDown(forMs: number): string {
    this.commitMs = 500 + this.random() * 3_000;
    this.clock.setTimeout(() => (this.commitMs = 0), forMs);
    return `commits take ${Math.round(this.commitMs)} ms for ${Math.round(forMs)} ms`;
  }

  /** As on PostgreSQL, the writers of a log commit one after another. */
  commit(committed: () => void): void {
    this.#lockedUntilMs = Math.max(this.#lockedUntilMs, this.clock.now()) + this.commitMs;
    this.clock.setTimeout(committed, this.#lockedUntilMs - this.clock.now());
  }

  /** A request, which takes its time. */
  truncate(sequence: number): void {
    const losses = this.#losses;
    const act = (): void => {
      if (losses === this.#losses) this.#first = Math.max(this.#first, sequence);
    };
    this.clock.setTimeout(act, this.random() * 100);
  }

  /** Somebody has deleted the stream. */
  remake(): void {
    this.#stream++;
    this.#bornMs = this.clock.now();
    this.#first = 1;
    this.#cut(0);
  }

  /** The server has lost the last records, or was given a backup. */
  rewind(last: number): void {
    const first = this.#firsts[last - 1];
    if (first === undefined) return;
    this.#first = first;
    this.#cut(last);
  }

  #cut(last: number): void {
    this.#losses++;
    this.#records.length = this.#firsts.length = last;
    this.#watch.cut(last);
    for (const reader of this.readers) reader.changed(last);
  }
}
