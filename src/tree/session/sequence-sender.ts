/**
 * The sending side of one sequence: numbers messages and keeps them until the peer has acknowledged them.
 *
 * Only the oldest is retransmitted, with backoff, and once after a reconnect; then, with each acknowledgement that names a
 * further gap, twice as many as before: the gap may be all of a large frame, and is filled in a few round trips. The backoff
 * is for a peer that is silent: once it is heard, it gets what it lacks within half a second.
 *
 * A timeout starts the doubling again, unless the peer then acknowledges the last batch, which was only slow.
 * Otherwise a round trip above 200 ms would fill a gap two messages at a time, while all newer messages wait behind it.
 *
 * A large message is repeated no sooner than a slow link would need to carry it, nor before twice the time that the
 * previous large message took: several sessions may share the link, and their copies would fill it.
 *
 * Example: messages 1 to 7 leave in one frame, which is lost. After 200 ms number 1 is sent again. The peer acknowledges 1, so 2
 * and 3 follow at once; it acknowledges 3, and 4 to 7 follow. Had the peer stayed silent, number 1 would have come again after
 * 400, 800, … and at last every 5,000 ms.
 */
import { exponentialDelayMs } from "../../../machines/state/exponential-delay.js";
import type { Clock } from "../../base/time/clock.js";
import { isOver, presentTurn } from "../../base/time/turns.js";
import { estimateBytes } from "../protocol/codec.js";
import type { Message, UnknownMessage } from "../protocol/messages.js";
import { Unacknowledged } from "./unacknowledged.js";

export interface SequenceSenderPort {
  readonly clock: Clock;
  /** Calls `wake` at this time at the latest. */
  wakeAt(atMs: number): void;
  /** Sends a message once more. */
  repeat(message: Message): void;
}

export interface SequenceSender {
  /** Number of the last message; 0 before the first. */
  readonly sentSeq: number;
  /** The peer has all messages up to this number. */
  readonly acknowledgedSeq: number;
  /** The latest message, as long as the peer has not acknowledged it. */
  readonly latest: Message | null;
  /** The messages that may not have arrived, oldest first. */
  readonly unacknowledged: readonly Message[];
  /** Another message can be kept. */
  readonly hasRoom: boolean;
  /** Numbers a message and keeps it. */
  take(message: Message): void;
  /** From now on this message is repeated in place of the one that has its number. */
  replace?(message: Message): void;
  /** A frame was written in which this is the last of our numbers. */
  written(lastSeq: number, nowMs: number): void;
  acknowledge(seq: number): void;
  /** The peer was heard: it is there. */
  heard?(): void;
  /** The transport is back: what was sent into the outage may be lost. */
  reconnected?(): void;
  /** Repeats what is due and returns when to look again; Infinity for never. */
  wake?(nowMs: number): number;
  close(): void;
}

const RETRANSMIT_MIN_MS = 200;
const RETRANSMIT_MAX_MS = 5_000;
/** The speed of a slow link. */
const RETRANSMIT_BYTES_PER_MS = 50;
/** A larger message outlasts the shortest pause on such a link. */
const LARGE_BYTES = RETRANSMIT_MIN_MS * RETRANSMIT_BYTES_PER_MS;
/** The pause for a peer that speaks is that much shorter: half a second at most. */
const HEARD_DIVISOR = 10;
/** Messages that are sent again at once while a gap is being filled. */
const RETRANSMITTED_MAX = 64;
/** Messages that wait for an acknowledgement. Credit, and the bound of reports, keep an honest peer far below it. */
const UNACKED_MAX = 65_536;

/** To a peer that may be anywhere. */
export class RetransmittingSender implements SequenceSender {
  sentSeq = 0;
  readonly #port: SequenceSenderPort;
  readonly #unacked = new Unacknowledged();
  /** When the oldest message was last written; null while none was. */
  #writtenAtMs: number | null = null;
  /** It is written again so long after that. */
  #pauseMs = RETRANSMIT_MIN_MS;
  #timeouts = 0;
  /** While recovering from a loss: the last number sent before it was noticed. */
  #recoverUntil = 0;
  /** While recovering: messages that are sent again at once. */
  #recoverCount = 1;
  /** The messages that were sent again after the latest partial acknowledgement. */
  #batch: { readonly lastSeq: number; readonly count: number } | null = null;
  /** Since when the oldest message has waited for its acknowledgement; null unless it is large. */
  #largeSinceMs: number | null = null;
  /** How long the previous large message waited. */
  #largeWaitedMs = 0;

  constructor(port: SequenceSenderPort) {
    this.#port = port;
  }

  get acknowledgedSeq(): number {
    return this.sentSeq - this.#unacked.size;
  }

  get latest(): Message | null {
    return this.#unacked.latest;
  }

  get unacknowledged(): readonly Message[] {
    return this.#unacked.first(Infinity);
  }

  get hasRoom(): boolean {
    return this.#unacked.size < UNACKED_MAX;
  }

  take(message: Message): void {
    message.seq = ++this.sentSeq;
    this.#unacked.push(message);
  }

  replace(message: Message): void {
    this.#unacked.replace(message);
  }

  written(_lastSeq: number, nowMs: number): void {
    if (this.#writtenAtMs !== null || this.#unacked.size === 0) return;
    this.#writtenAtMs = nowMs;
    const transferMs = this.#transferMs;
    if (transferMs > 0) this.#largeSinceMs ??= nowMs;
    this.#pauseMs = Math.max(this.#delayMs, transferMs);
    this.#port.wakeAt(nowMs + this.#pauseMs);
  }

  acknowledge(seq: number): void {
    if (!this.#unacked.acknowledge(seq)) return this.heard();
    if (this.#largeSinceMs !== null) this.#largeWaitedMs = this.#port.clock.now() - this.#largeSinceMs;
    this.#largeSinceMs = null;
    this.#timeouts = 0;
    this.#writtenAtMs = null;
    if (this.#unacked.size > 0) this.#goOn(seq);
  }

  heard(): void {
    if (this.#writtenAtMs === null) return;
    const pauseMs = Math.max(RETRANSMIT_MIN_MS, this.#delayMs / HEARD_DIVISOR, this.#transferMs);
    if (pauseMs >= this.#pauseMs) return;
    this.#pauseMs = pauseMs;
    this.#port.wakeAt(this.#writtenAtMs + pauseMs);
  }

  /** The pause for a peer that stays silent: doubled each time. */
  get #delayMs(): number {
    return exponentialDelayMs(RETRANSMIT_MIN_MS, RETRANSMIT_MAX_MS, this.#timeouts);
  }

  /** How long the oldest message may be in transit; 0 unless it is large. Earlier copies would only queue behind it. */
  get #transferMs(): number {
    const { oldest } = this.#unacked;
    const bytes = oldest === null ? 0 : estimateBytes(oldest);
    if (bytes <= LARGE_BYTES) return 0;
    return Math.min(RETRANSMIT_MAX_MS, Math.max(bytes / RETRANSMIT_BYTES_PER_MS, 2 * this.#largeWaitedMs));
  }

  /** A partial acknowledgement names the next gap. */
  #goOn(acknowledged: number): void {
    if (acknowledged >= this.#recoverUntil) return this.written(acknowledged, this.#port.clock.now());
    const previousCount = this.#batchCountAt(acknowledged) ?? this.#recoverCount;
    const count = Math.min(RETRANSMITTED_MAX, 2 * previousCount);
    this.#recoverCount = count;
    this.#batch = acknowledged + count < this.#recoverUntil ? { lastSeq: acknowledged + count, count } : null;
    this.#retransmit();
  }

  /** The size of the last batch, if the peer has all of it and little more: a few later messages may have come early. */
  #batchCountAt(acknowledged: number): number | undefined {
    if (this.#batch === null) return undefined;
    const { lastSeq, count } = this.#batch;
    return lastSeq <= acknowledged && acknowledged < lastSeq + count ? count : undefined;
  }

  reconnected(): void {
    if (this.#unacked.size === 0) return;
    this.#timeouts = 0;
    this.#largeSinceMs = null;
    this.#recover();
  }

  wake(nowMs: number): number {
    if (this.#writtenAtMs === null) return Infinity;
    const dueAtMs = this.#writtenAtMs + this.#pauseMs;
    if (nowMs < dueAtMs) return dueAtMs;
    this.#timeouts += 1;
    this.#recover();
    return Infinity;
  }

  close(): void {
    this.#unacked.clear();
  }

  #recover(): void {
    this.#recoverUntil = this.sentSeq;
    this.#recoverCount = 1;
    this.#retransmit();
  }

  /** Once they are written, the next time is due. */
  #retransmit(): void {
    this.#writtenAtMs = null;
    for (const message of this.#unacked.first(this.#recoverCount)) {
      if (message.seq <= this.#recoverUntil) this.#port.repeat(message);
    }
  }
}

/** Whether a message, sent in sequence, asks for a sign of life. */
export function isQuestion({ kind }: Message | UnknownMessage): boolean {
  return kind === "ack.frame" || kind === "heartbeat.ack";
}

/** To a peer of our thread, which has what was written once the turn is over. Nothing is repeated; only a question waits for its answer. */
export class LocalSender implements SequenceSender {
  sentSeq = 0;
  readonly #port: SequenceSenderPort;
  /** In which a message was last written. */
  #turn = -1;
  /** The last number written in it, and before it. */
  #writtenSeq = 0;
  #arrivedSeq = 0;
  #question: Message | null = null;

  constructor(port: SequenceSenderPort) {
    this.#port = port;
  }

  get acknowledgedSeq(): number {
    if (this.#question !== null) return this.#question.seq - 1;
    return isOver(this.#turn, this.#port.clock) ? this.#writtenSeq : this.#arrivedSeq;
  }

  get latest(): Message | null {
    return this.#question;
  }

  get unacknowledged(): readonly Message[] {
    return [];
  }

  get hasRoom(): boolean {
    return true;
  }

  take(message: Message): void {
    message.seq = ++this.sentSeq;
    if (isQuestion(message)) this.#question = message;
  }

  written(lastSeq: number): void {
    if (lastSeq <= this.#writtenSeq) return;
    const turn = presentTurn(this.#port.clock);
    if (turn !== this.#turn) this.#arrivedSeq = this.#writtenSeq;
    this.#turn = turn;
    this.#writtenSeq = lastSeq;
  }

  acknowledge(seq: number): void {
    if (this.#question !== null && seq >= this.#question.seq) this.#question = null;
  }

  close(): void {
    this.#question = null;
  }
}
