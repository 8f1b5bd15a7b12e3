/**
 * Removes deleted values from a log's storage, however little is written. The records that set them stay until the log
 * is truncated at a later snapshot, so the holder writes such a snapshot and truncates there.
 *
 * Every reader notes the deletions that it reads, so a change of the holder postpones nothing. A log without a new
 * deletion is not rewritten.
 */
import type { LogTables } from "../../machines/log/log-tables.js";
import { Alarm } from "../base/time/alarm.js";
import type { Clock } from "../base/time/clock.js";
import type { Holder } from "./holder.js";
import type { Log, OpenLog } from "./log.js";
import type { CompleteSnapshot, SnapshotHistory } from "./snapshots.js";

export interface ErasurePort {
  readonly log: Log;
  readonly clock: Clock;
  readonly tables: LogTables;
  open(): OpenLog;
  snapshots(): SnapshotHistory;
  holder(): Holder | null;
}

/** From a deletion to its erasure. A backend may take as long again to rewrite its files. */
const DELAY_MS = 6 * 3_600_000;
/** What has expired while no process ran is deleted within this time after a start, and erased at its end. */
const START_MS = 5_000;
/** Larger logs of one process take turns, because a backend may hold each snapshot in memory. */
const SMALL_BYTES = 1_048_576;
const TURN_WAIT_MS = 100;
/** How often a disk without room for an erasure is looked at. */
const ROOM_WAIT_MS = 10_000;

/** The erasure that writes a large snapshot now. */
const turns = new WeakMap<Log, Erasure>();

export class Erasure {
  readonly #port: ErasurePort;
  readonly #alarm: Alarm;
  #startEndMs: number;
  /** The deletions before the record of this index are erased. */
  #erasedBefore = 1;
  #dueMs = Infinity;
  /** While an erasure is under way: the index of its last deletion, and the first snapshot after that. */
  #through: number | null = null;
  #snapshot: CompleteSnapshot | null = null;
  /** A truncation can be lost in an outage, so each is repeated once. */
  #repeat: { readonly sequence: number; readonly atMs: number } | null = null;

  constructor(port: ErasurePort) {
    this.#port = port;
    this.#alarm = new Alarm({ clock: port.clock, wake: (nowMs) => this.#advance(nowMs) });
    this.#startEndMs = port.clock.now() + START_MS;
  }

  /** Call it after each record that counts. `isReplay`: the record was in the log before the reader opened it. */
  read(isReplay: boolean): void {
    const { clock } = this.#port;
    if (isReplay) this.#startEndMs = clock.now() + START_MS;
    if (this.#dueMs === Infinity && this.#hasDeletions) this.#dueMs = isReplay ? clock.now() : this.#nextDueMs();
    if (this.#port.holder() === null) this.#endTurn();
    else this.#alarm.coverUntil(this.#through === null ? this.#dueMs : this.#advance(clock.now()));
  }

  /** Call it before the holder resigns. A small log on the process's own disk is erased at once. */
  beforeResigning(): void {
    const { log, clock, tables } = this.#port;
    if (log.vouches !== true || !this.#hasDeletions || this.#port.snapshots().bytes > SMALL_BYTES) return;
    if (!this.#hasRoom()) return;
    this.#dueMs = clock.now();
    this.#through = tables.deletionIndex;
    this.#snapshot = null;
    this.#port.holder()?.writeWholeSnapshot();
  }

  /** Call it when the reader begins anew, and when it closes. */
  reset(): void {
    this.#alarm.stop();
    this.#finish(1);
    this.#repeat = null;
  }

  get #hasDeletions(): boolean {
    return this.#port.tables.deletionIndex >= this.#erasedBefore;
  }

  #hasRoom(): boolean {
    return this.#port.open().hasRoomForSnapshot?.(this.#port.snapshots().bytes, true) ?? true;
  }

  #nextDueMs(): number {
    const nowMs = this.#port.clock.now();
    return nowMs < this.#startEndMs ? this.#startEndMs : nowMs + DELAY_MS;
  }

  /** Takes the next step if it is due, and returns when to look again. */
  #advance(nowMs: number): number {
    const holder = this.#port.holder();
    if (holder === null) return Infinity;
    if (nowMs < this.#dueMs) return Math.min(this.#dueMs, this.#repeatTruncation(nowMs));
    this.#through ??= this.#port.tables.deletionIndex;
    const { latest } = this.#port.snapshots();
    if (latest.index > this.#through) this.#snapshot ??= latest;
    return this.#snapshot === null ? this.#requestSnapshot(holder, nowMs) : this.#truncate(this.#snapshot, nowMs);
  }

  #requestSnapshot(holder: Holder, nowMs: number): number {
    const { log } = this.#port;
    const snapshots = this.#port.snapshots();
    if (!snapshots.isBegun && !this.#hasRoom()) return this.#postpone(nowMs);
    if (snapshots.bytes > SMALL_BYTES) {
      if ((turns.get(log) ?? this) !== this) return nowMs + TURN_WAIT_MS;
      turns.set(log, this);
    }
    if (!snapshots.isBegun) holder.requestSnapshot();
    return Infinity;
  }

  #postpone(nowMs: number): number {
    this.#endTurn();
    this.#through = null;
    this.#dueMs = nowMs + ROOM_WAIT_MS;
    return this.#dueMs;
  }

  #truncate({ sequence, index, wallMs }: CompleteSnapshot, nowMs: number): number {
    const open = this.#port.open();
    const { syncMs = 0 } = open;
    this.#endTurn();
    // The log's time may be ahead of the clock.
    const leftMs = Math.min(wallMs - this.#port.clock.wallNow(), this.#dueMs + DELAY_MS - nowMs) + syncMs;
    if (syncMs > 0 && leftMs > 0) return nowMs + Math.min(leftMs, syncMs);
    open.truncate(sequence, true); // L9
    this.#finish(index);
    this.#repeat = { sequence, atMs: nowMs + DELAY_MS };
    if (this.#hasDeletions) this.#dueMs = this.#nextDueMs();
    return Math.min(this.#dueMs, this.#repeat.atMs);
  }

  #repeatTruncation(nowMs: number): number {
    if (this.#repeat === null) return Infinity;
    if (nowMs < this.#repeat.atMs) return this.#repeat.atMs;
    this.#port.open().truncate(this.#repeat.sequence, true);
    this.#repeat = null;
    return Infinity;
  }

  #finish(erasedBefore: number): void {
    this.#erasedBefore = erasedBefore;
    this.#dueMs = Infinity;
    this.#through = null;
    this.#snapshot = null;
    this.#endTurn();
  }

  #endTurn(): void {
    if (turns.get(this.#port.log) === this) turns.delete(this.#port.log);
  }
}
