/** Writes the records of a restore into a log. */
import { LogDamagedError, RequestRefusedError } from "../../base/errors.js";
import { realClock } from "../../base/time/real-clock.js";
import type { Log, LogReader, OpenLog } from "../log.js";
import { encodeRecord } from "../record-codec.js";
import { Replay } from "./image.js";
import type { Operation } from "./progress.js";
import type { RestoreRecords } from "./restore-records.js";

/** The records that may be unconfirmed at a time. Each has about 64 KiB. */
const WINDOW = 16;

/** Unconfirmed records are sent again after this long without progress, in milliseconds. */
const RESEND_MS = 1_000;

/** A log with a size limit holds up to three snapshots of its state, and the records between them. */
const ROOM_FACTOR = 4;

/** Appends records in a window until all have come back and count. An engine may lose, delay or repeat any of them. */
export class Upload implements LogReader {
  readonly #name: string;
  readonly #plan: RestoreRecords;
  readonly #operation: Operation;
  readonly #totalBytes: number;
  #open!: OpenLog;
  #replay: Replay;
  #finish!: () => void;
  #isCaughtUp = false;
  #sent = 0;
  #counted = 0;
  #countedBytes = 0;
  #timer: object | null = null;

  constructor(name: string, plan: RestoreRecords, operation: Operation) {
    this.#name = name;
    this.#plan = plan;
    this.#operation = operation;
    this.#totalBytes = plan.records.reduce((bytes, { length }) => bytes + length, 0);
    this.#replay = new Replay(name);
  }

  async run(log: Log): Promise<void> {
    const finished = new Promise<void>((resolve) => (this.#finish = resolve));
    this.#open = log.open(this.#name, this);
    try {
      await this.#operation.deadline.race(finished);
    } finally {
      this.#isCaughtUp = false;
      this.#stopTimer();
      this.#resignEarly();
      await this.#open.close();
    }
  }

  record(bytes: Uint8Array): void {
    try {
      this.#replay.read(bytes);
    } catch (error) {
      return this.failed(error as Error);
    }
    const { index, holder } = this.#replay.place;
    const { after, by, records } = this.#plan;
    const counted = index - after;
    if (counted <= this.#counted || this.#counted === records.length) return;
    const isResignation = this.#counted === records.length - 1;
    if (!isResignation && (holder !== by || counted > this.#counted + 1)) return this.failed(this.#displaced());
    this.#countedBytes += records[this.#counted++]?.length ?? 0;
    this.#operation.report({ phase: "writing", bytes: this.#countedBytes, totalBytes: this.#totalBytes });
    if (isResignation) this.#finish();
    else this.#send();
  }

  shortened(): void {
    this.#replay.replica.expectSnapshot();
  }

  caughtUp(): void {
    if (!this.#replay.replica.isWhole) return this.failed(new LogDamagedError(this.#name));
    const neededBytes = ROOM_FACTOR * this.#totalBytes;
    if (neededBytes > (this.#open.bytesMax ?? Infinity)) {
      const message = `the log ${this.#name} is limited to ${this.#open.bytesMax} bytes, and this backup needs at least ${neededBytes}; raise the limit of its stream`;
      return this.failed(new RequestRefusedError({ code: "LOG_TOO_SMALL", message }));
    }
    this.#isCaughtUp = true;
    this.#resend();
  }

  reset(): void {
    this.#replay = new Replay(this.#name);
    this.#isCaughtUp = false;
    this.#counted = this.#countedBytes = 0;
  }

  failed(error: Error): void {
    this.#operation.deadline.end(error);
  }

  /** A memory log never replaces a silent leader, so candidates would wait forever behind an interrupted restore. */
  #resignEarly(): void {
    const { by, term, after, records } = this.#plan;
    if (this.#sent === 0 || this.#sent === records.length) return;
    this.#open.append(encodeRecord({ kind: "resign", by, term, after: after + this.#sent, heir: "" }));
  }

  #displaced(): RequestRefusedError {
    const message = `another process claimed the log ${this.#name} during the restore; stop that process, and restore again`;
    return new RequestRefusedError({ code: "RESTORE_INCOMPLETE", message });
  }

  #resend(): void {
    this.#sent = this.#counted;
    this.#send();
  }

  #send(): void {
    this.#stopTimer();
    if (!this.#isCaughtUp || this.#operation.deadline.isOver) return;
    const { records } = this.#plan;
    const end = Math.min(records.length, this.#counted + WINDOW);
    while (this.#sent < end) this.#open.append(records[this.#sent++] as Uint8Array);
    this.#timer = realClock.setTimeout(() => this.#resend(), RESEND_MS);
  }

  #stopTimer(): void {
    if (this.#timer !== null) realClock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
