/** What a process does while it holds a log: it decides, writes that, and now and then a snapshot. */
import type { Holding, Sent } from "../../machines/log/holding.js";
import type { Place, ResignRecord, WriteRecord } from "../../machines/log/record.js";
import { TermOverError } from "../base/errors.js";
import { Decisions, type DecisionsPort, type Turn, type Waiting } from "./decisions.js";
import { type Content, encodeRecord, type SnapshotPart } from "./record-codec.js";
import { type SnapshotHistory, SnapshotWriter } from "./snapshots.js";

/** What is kept of a record until it comes back. */
export interface Outgoing {
  bytes: Uint8Array;
  readonly waiting: readonly Waiting[];
  /** Of a snapshot. */
  readonly isPart: boolean;
}

export interface HolderPort extends Omit<DecisionsPort, "nextIndex" | "flush"> {
  readonly snapshots: SnapshotHistory;
  append(bytes: Uint8Array): void;
  /** False while a snapshot that is due has to wait for disk space. */
  hasRoomForSnapshot(): boolean;
  /** That of the open log, if it has one. */
  readonly confirm: ((confirmed: () => void) => void) | null;
}

const NOTHING = new Uint8Array(0);
const NOBODY: readonly Waiting[] = [];

export class Holder {
  readonly decisions: Decisions;
  readonly holding: Holding<Outgoing>;
  readonly #port: HolderPort;
  #snapshot: SnapshotWriter | null = null;
  #isSnapshotRequested = false;
  /** It has given the log back, or lost it. */
  #isOver = false;
  /** A part of it has not come back. */
  #isPartOpen = false;
  /** Turns that changed nothing and wait for the engine's word instead of a record, oldest first. */
  readonly #reads = new Set<readonly Waiting[]>();

  constructor(port: HolderPort, holding: Holding<Outgoing>, place: Place) {
    this.#port = port;
    this.holding = holding;
    const decisionsPort = { ...port, nextIndex: () => holding.nextIndex, flush: () => this.#endTurn() };
    this.decisions = new Decisions(decisionsPort, place);
  }

  /** Writes what was decided, also if that is nothing. */
  flush(): void {
    const turn = this.decisions.take();
    this.#write(turn, null);
  }

  /** What was read behind a record that is under way counts only with that, and so follows it as a record. */
  #endTurn(): void {
    const { confirm } = this.#port;
    if (confirm === null || this.decisions.hasChanges || this.holding.sent.length > 0) return this.flush();
    const { waiting } = this.decisions.take();
    this.#reads.add(waiting);
    confirm(() => this.#confirmed(waiting)); // L3
  }

  #confirmed(read: readonly Waiting[]): void {
    if (this.#reads.delete(read)) this.decisions.returned(read);
  }

  /** Writes these again, as they are. */
  repeat(sent: readonly Sent<Outgoing>[]): void {
    for (const { content } of sent) this.#port.append(content.bytes);
  }

  /** Begins a snapshot although none is due, unless one is being written. */
  requestSnapshot(): void {
    if (this.#snapshot !== null) return;
    this.#isSnapshotRequested = true;
    this.#goOn();
  }

  /** Writes a new snapshot without waiting for its parts to come back. One that is being written is finished first. */
  writeWholeSnapshot(): void {
    while (this.#snapshot !== null) this.#writePart(this.#snapshot);
    this.#snapshot = this.#newSnapshot();
    while (this.#snapshot !== null) this.#writePart(this.#snapshot);
  }

  /** Gives the log back, after what was decided. */
  resign(send: (outgoing: Outgoing) => ResignRecord | null): void {
    this.#isOver = true;
    if (!this.decisions.isEmpty) this.flush();
    const outgoing: Outgoing = { bytes: NOTHING, waiting: NOBODY, isPart: false };
    const record = send(outgoing);
    if (record !== null) this.#send(outgoing, record, null);
  }

  /** A record of its own came back and counts. */
  returned({ waiting, isPart }: Outgoing): void {
    for (const read of this.#reads) this.#confirmed(read);
    this.decisions.returned(waiting);
    if (isPart) this.#port.clock.defer(() => this.#partReturned());
    else this.#goOn();
  }

  /** The next part is for the next turn, so that others get theirs. */
  #partReturned(): void {
    this.#isPartOpen = false;
    this.#goOn();
  }

  /** Goes on with a snapshot, or begins one if it is time. */
  #goOn(): void {
    if (this.#isPartOpen || this.#isOver) return;
    const isDue = this.#isSnapshotRequested || (this.#port.snapshots.isDue && this.#port.hasRoomForSnapshot());
    if (this.#snapshot === null && isDue) this.#snapshot = this.#newSnapshot();
    if (this.#snapshot !== null) this.#writePart(this.#snapshot);
  }

  /** The term is over. Whoever waits learns what is known. */
  end(lost: readonly Sent<Outgoing>[], status: "notStarted" | "unknown"): void {
    this.#isOver = true;
    const written = lost.flatMap(({ content }) => content.waiting);
    for (const each of written) each.fail(new TermOverError(this.#port.name, status));
    const unwritten = [...this.#reads, this.decisions.take().waiting].flat();
    this.#reads.clear();
    for (const each of unwritten) each.fail(new TermOverError(this.#port.name, "notStarted"));
  }

  #write(turn: Turn, snapshot: SnapshotPart | null): void {
    const { decisions, waiting } = turn;
    const outgoing: Outgoing = { bytes: NOTHING, waiting, isPart: snapshot !== null };
    this.#send(outgoing, this.holding.write(outgoing, turn, this.#port.clock.now()), { decisions, snapshot });
  }

  #send(outgoing: Outgoing, record: WriteRecord | ResignRecord, content: Content | null): void {
    outgoing.bytes = encodeRecord(record, content);
    this.#port.append(outgoing.bytes);
  }

  #newSnapshot(): SnapshotWriter {
    this.#isSnapshotRequested = false;
    if (!this.decisions.isEmpty) this.flush();
    const { tables, recordBytesMax } = this.#port;
    return new SnapshotWriter(tables.before(this.holding.nextIndex), recordBytesMax);
  }

  #writePart(snapshot: SnapshotWriter): void {
    if (!this.decisions.isEmpty) this.flush();
    const turn = this.decisions.take();
    const part = snapshot.part();
    this.#isPartOpen = true;
    this.#write(turn, part);
    if (part.step === "last") this.#snapshot = null;
  }
}
