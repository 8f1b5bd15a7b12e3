/** One process's part in a log: reads it, keeps its state, and holds it when it is its turn. */
import { Candidate, type CandidateAction, type Reading, type Takeover } from "../../machines/log/candidate.js";
import { Footprint } from "../../machines/log/footprint.js";
import type { Sent } from "../../machines/log/holding.js";
import type { LogRecord, Place } from "../../machines/log/record.js";
import { LogDamagedError, LogTooNewError, LogUnavailableError, TermOverError } from "../base/errors.js";
import { surface } from "../base/mishaps.js";
import { UPGRADE_STEP } from "../base/upgrade-step.js";
import { Alarm } from "../base/time/alarm.js";
import type { Clock, Random } from "../base/time/clock.js";
import type { Decide } from "./decisions.js";
import { Erasure } from "./erasure.js";
import { footprintsOf } from "./footprints.js";
import { Holder, type HolderPort, type Outgoing } from "./holder.js";
import type { HintedReader, LeaderHints } from "./leader-hints.js";
import type { Author, Log, OpenLog } from "./log.js";
import { type Content, decodeRecord, encodeRecord } from "./record-codec.js";
import { Replica } from "./replica.js";
import { SnapshotHistory } from "./snapshots.js";

export interface MemberOptions {
  readonly log: Log;
  readonly name: string;
  /** Unique among all that ever write to this log. */
  readonly id: string;
  /** What others name it by as an heir. */
  readonly candidate: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly snapshotEvery: number;
  readonly decisionsMax: number;
  readonly hints?: LeaderHints | undefined;
  /** Called after anything may have changed that can be asked for here. */
  readonly changed: () => void;
}

/** A leader that was replaced without having resigned. */
export interface Predecessor extends Takeover {
  readonly id: string;
}

/** Returns the `id` under which a log's holder has stood for election. */
export function candidateOf(holder: string): string {
  return holder.slice(0, holder.lastIndexOf(":"));
}

/** How long a resigned log is left to others where nobody can be silent, milliseconds. */
const COURTESY_MS = 20;

export class Member implements HintedReader {
  readonly #options: MemberOptions;
  readonly #candidate: Candidate<Outgoing>;
  readonly #replica = new Replica();
  readonly #footprint = new Footprint();
  readonly #alarm: Alarm;
  readonly #log: OpenLog;
  /** Null for a log that ends with its process, and so has no files. */
  readonly #erasure: Erasure | null;
  #snapshots: SnapshotHistory;
  #holder: Holder | null = null;
  /** Of the last record that counts, where the engine vouches. */
  #author: Author | undefined;
  /** Nothing was read since the log began anew. */
  #isUnread = true;
  /** What it knows is wrong, until the log begins anew. */
  #isStale = false;
  #isStanding = false;
  #hasReportedOlder = false;
  /** The holder before the latest claim that counts; empty after a resignation. */
  #formerHolder = "";
  #error: Error | null = null;

  constructor(options: MemberOptions) {
    this.#options = options;
    const { log, name, id, candidate, clock } = options;
    const courtesyMs = log.silenceMs === Infinity ? COURTESY_MS : log.silenceMs / 10;
    const silenceMs = log.vouches === true ? Infinity : log.silenceMs;
    this.#candidate = new Candidate({ id, name: candidate, silenceMs, courtesyMs });
    this.#snapshots = this.#newHistory();
    this.#alarm = new Alarm({ clock, wake: (nowMs) => this.#wake(nowMs) });
    this.#erasure = log.silenceMs === Infinity ? null : this.#newErasure();
    const footprints = footprintsOf(log);
    footprints?.add(this.#footprint);
    if (footprints !== undefined) this.#replica.tables.footprint = this.#footprint;
    this.#log = log.open(name, this);
  }

  /** Where the log has arrived. */
  get place(): Place {
    return this.#candidate.place;
  }

  get hints(): LeaderHints | undefined {
    return this.#options.hints;
  }

  get candidate(): string {
    return this.#options.candidate;
  }

  get leaseMs(): number {
    return this.#options.log.leaseMs;
  }

  /** Whether it holds the log, as far as it knows. */
  get isHolder(): boolean {
    return this.#holder !== null && !this.isResigning;
  }

  /** Whether it has given the log back, but does not know yet that this counts. */
  get isResigning(): boolean {
    return this.#candidate.state === "resigning";
  }

  /** Whether nobody else can hold the log now. */
  get isSure(): boolean {
    return this.#candidate.isSure(this.#options.clock.now()) && this.#author?.isSure !== false; // LG2
  }

  /** Whether the log confirms its writes. That precedes `isSure` after it has replaced a suspect (L10). */
  get isConfirmed(): boolean {
    return this.#candidate.isConfirmed(this.#options.clock.now()) && this.#author?.isSure !== false;
  }

  /** Whether the log commits its writes, even if too slowly to confirm it (L13). */
  get isProgressing(): boolean {
    return this.#candidate.isProgressing(this.#options.clock.now()) && this.#author?.isSure !== false;
  }

  /** Whether it has read all that there was. */
  get isCaughtUp(): boolean {
    return this.#candidate.state !== "reading";
  }

  /** What keeps it from using the log. */
  get error(): Error | null {
    return this.#error;
  }

  get isStanding(): boolean {
    return this.#isStanding;
  }

  /** Null unless its present term replaced a leader that had not resigned. */
  get predecessor(): Predecessor | null {
    if (this.#formerHolder === "") return null;
    const id = candidateOf(this.#formerHolder);
    // With `confirm`, as on Raft, a leader also answers without a record (L11).
    return this.#log.confirm === undefined ? { id, ...this.#candidate.takeover } : { id, silentMs: 0, savedMs: 0 };
  }

  /** Wants to hold the log, or not any more. */
  stand(isStanding: boolean): void {
    this.#isStanding = isStanding;
    this.#candidate.stand(isStanding);
    this.#look();
  }

  outranked(term: number): void {
    this.#candidate.outranked(term);
  }

  checkLog(): void {
    if (!this.#isStale) this.#log.check();
    this.reconsider();
  }

  decide<Result>(decide: Decide<Result>): Promise<Result> {
    if (this.#holder !== null && this.isHolder) return this.#holder.decisions.decide(decide);
    return Promise.reject(new TermOverError(this.#options.name, "notStarted"));
  }

  /** Gives the log back, after whatever was decided. */
  resign(heir = ""): void {
    if (!this.isHolder) return;
    const nowMs = this.#options.clock.now();
    this.#erasure?.beforeResigning();
    this.#holder?.resign((outgoing) => this.#candidate.resign(outgoing, heir, nowMs));
    this.#look();
  }

  async close(): Promise<void> {
    this.#isStale = true;
    this.#alarm.stop();
    this.#forget("unknown");
    footprintsOf(this.#options.log)?.delete(this.#footprint);
    await this.#log.close();
  }

  // What the log tells

  record(bytes: Uint8Array, sequence: number, author?: Author): void {
    if (this.#isStale) return;
    const decoded = decodeRecord(bytes);
    if (decoded === null) return;
    if ("format" in decoded) return this.#standBack(decoded.format);
    const { record, content, isOlder } = decoded;
    if (this.#isUnread) this.#beginWith(record, content);
    if (this.#isUnread) return;
    // Records arrive again, so an error that was reported after catching up has passed.
    if (this.isCaughtUp) this.#error = null;
    const { holder } = this.place;
    const reading = this.#candidate.read(record, this.#options.clock.now(), this.#log.lagMs);
    if (isOlder && this.hints?.hasOutwaitedOlder !== true) this.#readOlder(reading);
    if (reading.verdict === "counts" && record.kind === "lead") this.#formerHolder = holder;
    if (reading.verdict === "odd") this.#log.check();
    if (reading.verdict === "counts") this.#author = author;
    if (reading.verdict === "counts") this.#counted(record, content, { sequence, bytes: bytes.length, reading });
    if (reading.verdict === "counts" && !this.#isStale) this.#erasure?.read(!this.isCaughtUp);
    this.#look();
  }

  shortened(): void {
    this.#replica.expectSnapshot();
  }

  reconsider(): void {
    if (!this.#isStale) this.#look();
  }

  caughtUp(doubtMs: number): void {
    if (this.#isStale) return;
    if (!this.#replica.isWhole) return this.#incomplete();
    this.#error = null;
    this.#candidate.caughtUp(this.#options.clock.now(), doubtMs);
    this.#look();
  }

  reset(): void {
    this.#forget("unknown"); // L8
    this.#replica.clear();
    this.#snapshots = this.#newHistory();
    this.#isUnread = true;
    this.#isStale = false;
    this.#options.changed();
  }

  failed(error: Error): void {
    this.#error = error;
    this.#options.changed();
  }

  #newHistory(): SnapshotHistory {
    return new SnapshotHistory(this.#options.snapshotEvery, () => this.#log.bytesMax ?? Infinity);
  }

  #newErasure(): Erasure {
    const { log, clock } = this.#options;
    const { tables } = this.#replica;
    return new Erasure({
      log,
      clock,
      tables,
      open: () => this.#log,
      snapshots: () => this.#snapshots,
      holder: () => this.#holder,
    });
  }

  /** What was read lacks its beginning. Another copy of the log may have it. */
  #incomplete(): void {
    if (this.#log.incomplete === undefined) return this.failed(new LogDamagedError(this.#options.name));
    this.#isStale = true;
    this.#log.incomplete();
  }

  /** A record that counts after the log was read shows that its writer still runs. */
  #readOlder({ verdict }: Reading<Outgoing>): void {
    const { name, clock } = this.#options;
    this.#candidate.readOlder(clock.now());
    const isHeld = verdict === "counts" && this.isCaughtUp && this.place.holder !== "";
    if (!isHeld || !this.#isStanding || this.#hasReportedOlder) return;
    this.#hasReportedOlder = true;
    const holder = candidateOf(this.place.holder);
    const error = new LogUnavailableError(name, `${holder} holds it with fractal-tree 0.12 or earlier`, UPGRADE_STEP);
    if (this.hints === undefined) surface(error, "an election waits");
    else this.hints.waitsForOlder(error);
  }

  /** Nobody who does not understand all records knows the log's state. */
  #standBack(format: number): void {
    this.#isStale = true;
    this.#forget("unknown");
    this.failed(new LogTooNewError(this.#options.name, "records", format));
  }

  /** What is left of a log that was shortened begins with a snapshot; where it was cut elsewhere, all before the next one is passed over. */
  #beginWith(record: LogRecord, content: Content | null): void {
    const isSnapshot = record.kind === "write" && content?.snapshot?.step === "first";
    this.#isUnread = !isSnapshot && !this.#replica.isWhole;
    if (!isSnapshot) return;
    this.#candidate.beginWith(record);
    this.#replica.expectSnapshot();
  }

  #counted(record: LogRecord, content: Content | null, { sequence, bytes, reading }: Read): void {
    const { returned, lost } = reading;
    if (returned === null && content !== null) this.#replica.apply(content, this.place.index);
    const part = content?.snapshot ?? null;
    const { index, term, wallMs } = this.place;
    const uselessBefore = this.#snapshots.read(part, { sequence, index, wallMs, bytes, term });
    if (record.kind === "lead") this.#changeHolder(lost);
    if (returned === null) return;
    if (uselessBefore !== null) this.#log.truncate(uselessBefore); // L9
    this.#holder?.returned(returned.content);
    if (this.#candidate.holding === null) this.#holder = null;
  }

  #changeHolder(lost: readonly Sent<Outgoing>[]): void {
    const isWrong = lost.length > 0 || this.#holder?.decisions.isEmpty === false;
    this.#replica.dropPieces();
    this.#holder?.end(lost, "notStarted");
    this.#holder = null;
    // The state has what was decided last, which does not count.
    if (isWrong) this.#beginAnew();
    const { holding, place } = this.#candidate;
    if (holding !== null) this.#holder = new Holder(this.#holderPort(), holding, place);
  }

  #holderPort(): HolderPort {
    const { name, clock, log, decisionsMax } = this.#options;
    const { recordBytesMax } = log;
    const { tables } = this.#replica;
    const append = (bytes: Uint8Array): void => this.#log.append(bytes);
    const confirm = this.#log.confirm?.bind(this.#log) ?? null;
    const snapshots = this.#snapshots;
    // The history only adds up what was written, whereas the footprint also shrinks with deletions.
    const hasRoomForSnapshot = (): boolean =>
      this.#log.hasRoomForSnapshot?.(
        Math.min(snapshots.bytes, tables.footprint?.contentBytes ?? snapshots.latest.bytes),
        false,
      ) ?? true;
    return { name, clock, recordBytesMax, decisionsMax, tables, snapshots, append, confirm, hasRoomForSnapshot };
  }

  #beginAnew(): void {
    this.#forget("notStarted");
    this.#isStale = true;
    this.#log.reread("it has decisions that do not count");
  }

  /** It holds nothing any more, and knows nothing. */
  #forget(status: "notStarted" | "unknown"): void {
    const lost = this.#candidate.reset();
    this.#erasure?.reset();
    this.#holder?.end(lost, status);
    this.#holder = null;
  }

  // What is to be done

  /** After anything has happened: does what is due, and sees to it that the rest is done in time. */
  #look(): void {
    const { clock, changed } = this.#options;
    if (this.#holder !== null && !this.#isStanding) this.resign();
    if (this.#author?.isGone === true) this.#candidate.deserted();
    this.#updateSuspicion();
    const nowMs = clock.now();
    this.#alarm.coverUntil(
      this.#candidate.wakeAtMs(nowMs) <= nowMs ? this.#wake(nowMs) : this.#candidate.wakeAtMs(nowMs),
    );
    changed();
  }

  #updateSuspicion(): void {
    const { holder } = this.place;
    const hints = holder === "" || this.#holder !== null ? undefined : this.hints;
    this.#candidate.suspect(hints?.suspicionOf(candidateOf(holder)) ?? null);
  }

  /** Does what is due, and returns when to look again. */
  #wake(nowMs: number): number {
    const { clock, random, changed } = this.#options;
    const state = this.#candidate.state;
    this.#candidate.setLastChoice(this.hints?.isLastChoice() === true);
    const actions = this.#candidate.wake({ nowMs, wallMs: clock.wallNow(), random: random() });
    for (const action of actions) this.#act(action);
    if (this.#candidate.state !== state || state === "unsure") changed(); // L13
    return this.#candidate.wakeAtMs(nowMs);
  }

  #act(action: CandidateAction<Outgoing>): void {
    if (action.type === "write") this.#log.append(encodeRecord(action.record));
    else if (action.type === "beat") this.#holder?.flush();
    else this.#holder?.repeat(action.sent);
  }
}

/** A record that was read. */
interface Read {
  readonly sequence: number;
  readonly bytes: number;
  readonly reading: Reading<Outgoing>;
}
