/**
 * What a holder decides: one thing after another on the state as decided so far, and all of one turn in one record.
 *
 * L3. Whoever asked is answered only after that record has come back and counts, also if nothing was changed: an answer
 *     from memory may be that of a holder which others have replaced.
 */
import type { Change, Facts, Tables } from "../../machines/state/log-machine.js";
import type { LogTables } from "../../machines/log/log-tables.js";
import { InvalidOptionError, LogBusyError, PayloadTooLargeError } from "../base/errors.js";
import { encodePayload } from "../tree/protocol/payloads/payload.js";
import type { Clock } from "../base/time/clock.js";
import { toRuns } from "./change-runs.js";
import { DECISION_OVERHEAD_BYTES, RECORD_OVERHEAD_BYTES } from "./record-codec.js";
import { CONTINUED } from "./replica.js";

/** One decision: a function of the state and of what the host knows. It may be wrong by the time it returns, and then never counts. */
export type Decide<Result> = (tables: Tables, facts: Facts) => Decided<Result>;

export interface Decided<Result> {
  /** None by default. */
  readonly changes?: readonly Change[];
  readonly result: Result;
  /** Changes that are too many for one record go into several, which count together or not at all. @default false: they are refused */
  readonly maySpanRecords?: boolean;
}

/** Whoever waits until a decision counts. */
export interface Waiting {
  settle(): void;
  fail(error: Error): void;
}

/** What one turn has decided. */
export interface Turn {
  readonly decisions: readonly Uint8Array[];
  readonly waiting: readonly Waiting[];
  readonly token: number;
  readonly wallMs: number;
}

export interface DecisionsPort {
  readonly name: string;
  readonly clock: Clock;
  readonly tables: LogTables;
  readonly recordBytesMax: number;
  /** Most decisions that wait at a time. */
  readonly decisionsMax: number;
  /** The index of the holder's next record. */
  nextIndex(): number;
  /** Writes what `take` gives. */
  flush(): void;
}

export class Decisions {
  readonly #port: DecisionsPort;
  #decisions: Uint8Array[] = [];
  #waiting: Waiting[] = [];
  #bytes = RECORD_OVERHEAD_BYTES;
  #isScheduled = false;
  /** Those that were written and have not come back. */
  #written = 0;
  #token: number;
  /** The latest token when the turn began. */
  #takenToken: number;
  #wallMs: number;
  /** The clock's latest reading, and its first since it last went back. */
  #clockMs = Infinity;
  #clockSinceMs = 0;
  readonly #nextToken = (): number => ++this.#token;

  /** `token` and `wallMs` are the latest of the log. */
  constructor(port: DecisionsPort, { token, wallMs }: { readonly token: number; readonly wallMs: number }) {
    this.#port = port;
    this.#token = this.#takenToken = token;
    this.#wallMs = wallMs;
  }

  /** Decides now; the answer comes when it counts. Whatever the decision throws is the answer at once, and changes nothing. */
  decide<Result>(decide: Decide<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#refuseIfBusy();
      const decided = decide(this.#port.tables, this.#facts());
      if (decided instanceof Promise) throw new InvalidOptionError("decide", decide, "a function that is not async");
      const { changes = [], result } = decided;
      if (changes.length > 0) this.#change(changes, decided);
      this.#waiting.push({ settle: () => resolve(result), fail: reject });
      this.#schedule();
    });
  }

  /** What is to be written, which ends the turn. */
  take(): Turn {
    const turn = { decisions: this.#decisions, waiting: this.#waiting, token: this.#token, wallMs: this.#now() };
    this.#written += this.#waiting.length;
    this.#takenToken = this.#token;
    this.#decisions = [];
    this.#waiting = [];
    this.#bytes = RECORD_OVERHEAD_BYTES;
    return turn;
  }

  /** Whether the next holder has to know of this turn. */
  get hasChanges(): boolean {
    return this.#decisions.length > 0 || this.#token !== this.#takenToken;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** A record came back that had so many. */
  returned(waiting: readonly Waiting[]): void {
    this.#written -= waiting.length;
    for (const each of waiting) each.settle(); // L3
  }

  #refuseIfBusy(): void {
    const waiting = this.#written + this.#waiting.length;
    if (waiting >= this.#port.decisionsMax) throw new LogBusyError(this.#port.name, waiting);
  }

  #now(): number {
    const clockMs = Math.floor(this.#port.clock.wallNow());
    if (clockMs < this.#clockMs) this.#clockSinceMs = clockMs;
    this.#clockMs = clockMs;
    return (this.#wallMs = Math.max(this.#wallMs, clockMs));
  }

  #facts(): Facts {
    const nowMs = this.#now();
    return { nowMs, clockMs: this.#clockMs, clockSinceMs: this.#clockSinceMs, token: this.#nextToken };
  }

  #change(changes: readonly Change[], decided: Decided<unknown>): void {
    const pieces = this.#encode(changes, decided);
    const bytes = pieces.pop() as Uint8Array;
    for (const piece of pieces) this.#writeAhead(piece);
    this.#makeRoom(bytes.length + DECISION_OVERHEAD_BYTES);
    const index = this.#port.nextIndex();
    for (const change of changes) this.#port.tables.apply(change, index);
    this.#decisions.push(bytes);
  }

  /** In pieces that fit into a record each. */
  #encode(changes: readonly Change[], decided: Decided<unknown>): Uint8Array[] {
    const { recordBytesMax } = this.#port;
    const piece = encodePayload(toRuns(changes), "changes");
    const bytes = RECORD_OVERHEAD_BYTES + DECISION_OVERHEAD_BYTES + piece.length;
    if (bytes <= recordBytesMax) return [piece];
    if (decided.maySpanRecords !== true || changes.length === 1) throw new PayloadTooLargeError(bytes, recordBytesMax);
    const half = changes.length >> 1;
    return [changes.slice(0, half), changes.slice(half)].flatMap((some) => this.#encode(some, decided));
  }

  /** In a record that nobody waits for: it changes nothing unless the rest follows. */
  #writeAhead(piece: Uint8Array): void {
    if (!this.isEmpty) this.#port.flush();
    this.#decisions.push(piece, CONTINUED);
    this.#port.flush();
  }

  #makeRoom(bytes: number): void {
    if (this.#bytes + bytes > this.#port.recordBytesMax) this.#port.flush();
    this.#bytes += bytes;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#port.clock.defer(() => {
      this.#isScheduled = false;
      if (!this.isEmpty) this.#port.flush();
    });
  }
}
