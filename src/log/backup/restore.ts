/** Loads a backup into an empty log on any engine. */
import { RESTORING } from "../../../machines/log/restored-state.js";
import { LogDamagedError, RequestRefusedError } from "../../errors.js";
import { withMethods } from "../../option-checks.js";
import { assertPath } from "../../protocol/path.js";
import { realClock } from "../../time/real-clock.js";
import type { Log, LogReader, OpenLog } from "../log.js";
import { encodeRecord } from "../record-codec.js";
import { loadBackup } from "./file.js";
import { type BackupInfo, countRows } from "./format.js";
import { Replay, replayLog } from "./image.js";
import { beginOperation, type Operation, type ProgressOptions } from "./progress.js";
import {
  type ClockSkewOptions,
  clockSkewOf,
  RESTORER,
  type RestoreRecords,
  restoreRecords,
} from "./restore-records.js";

export interface RestoreOptions extends ProgressOptions, ClockSkewOptions {
  /** The engine that receives the log. It may differ from the one that the backup was taken of. */
  readonly log: Log;
  /** The name of the new log. @default the name in the backup */
  readonly name?: string;
}

/** The records that may be unconfirmed at a time. Each has about 64 KiB. */
const WINDOW = 16;

/** Unconfirmed records are sent again after this long without progress, in milliseconds. */
const RESEND_MS = 1_000;

/** A log with a size limit holds up to three snapshots of its state, and the records between them. */
const ROOM_FACTOR = 4;

/**
 * Loads a backup into an empty log, and returns the backup's description. The whole file is checked before anything is
 * written. Hosts reject a log whose restore was interrupted; call this again to complete it.
 *
 * Terms and fencing tokens continue above those that the original log issued, also after the backup. Restored leases
 * cannot be renewed: what they hold is released one lease length after the first host has started.
 *
 * @throws RequestRefusedError with the reason `BACKUP_DAMAGED`, `BACKUP_TOO_NEW`, `BACKUP_UNREADABLE`, `LOG_NOT_EMPTY`,
 * `LOG_TOO_SMALL` or `RESTORE_INCOMPLETE`
 * @throws InvalidOptionError, PayloadTooLargeError, WaitTimeoutError, and whatever keeps this process from using the log
 * @example
 * ```ts
 * const log = memoryLog();
 * await restoreLog("shop.backup", { log });
 * ```
 */
export async function restoreLog(file: string, options: RestoreOptions): Promise<BackupInfo> {
  using operation = beginOperation("the restore of a backup", options, ["log", "name", "clockSkewMs"]);
  const log = withMethods("log", options.log, ["open"]);
  const clockSkewMs = clockSkewOf(options);
  if (options.name !== undefined) assertPath("name", options.name);
  const { info, image } = await loadBackup(file, operation);
  const name = options.name ?? info.log;
  const found = await replayLog(log, name, operation);
  assertEmpty(name, found);
  const { place } = found;
  const planned = restoreRecords(image, { place, recordBytesMax: log.recordBytesMax, clockSkewMs });
  await new Upload(name, { ...planned, after: place.index }, operation).run(log);
  return info;
}

/** What an interrupted restore has left counts as empty. A leader that has not written anything yet does not. */
function assertEmpty(name: string, { place, replica: { tables } }: Replay): void {
  const rows = countRows(tables) - tables.size(RESTORING);
  const wasInterrupted = place.holder.startsWith(RESTORER) || tables.size(RESTORING) > 0;
  const isLed = place.holder !== "" && !wasInterrupted;
  if (rows === 0 && !isLed) return;
  const why = rows > 0 ? "holds data" : "has a leader";
  const message = `the log ${name} ${why}, so nothing was restored; restore into a new folder, stream or tree`;
  throw new RequestRefusedError({ code: "LOG_NOT_EMPTY", message });
}

/** Appends records in a window until all have come back and count. An engine may lose, delay or repeat any of them. */
class Upload implements LogReader {
  readonly #name: string;
  readonly #plan: RestoreRecords & { readonly after: number };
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

  constructor(name: string, plan: RestoreRecords & { readonly after: number }, operation: Operation) {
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
