/**
 * Sends one child the broadcasts that it has missed. It exists while that child is behind.
 *
 * Small broadcasts are repeated after a timeout, the oldest first, and twice as many with each acknowledgement.
 * `LossRepair` repeats the others.
 */
import type { Message } from "../../protocol/messages.js";
import type { Channel } from "../../session/channel.js";
import {
  isCheapToRepeat,
  LossRepair,
  type RepairedSequence,
  retransmitPauseMs,
  SMALL_BODY_BYTES,
} from "../../session/loss-repair.js";

/** Broadcasts that a child is sent again at once, at most. */
const REFILLED_MAX = 64;

export interface BroadcastLog {
  /** The number of the last broadcast. */
  readonly seq: number;
  messageAt(seq: number): Message;
  /** Whether that broadcast was sent long enough ago to be acknowledged. */
  isOverdue(seq: number, nowMs: number): boolean;
}

export interface RefilledChild {
  readonly broadcastAck: number;
  readonly broadcastBytes: number;
  readonly heardAtMs: number;
}

export class Refill implements RepairedSequence {
  readonly repair: LossRepair = new LossRepair(this);
  readonly #log: BroadcastLog;
  readonly #child: RefilledChild;
  readonly #channel: Channel;
  /** The size of the last batch of small broadcasts; 0 if none is in flight. */
  #batchCount = 0;
  #timeouts = 0;
  #waitsSinceMs = -Infinity;

  constructor(log: BroadcastLog, child: RefilledChild, channel: Channel) {
    this.#log = log;
    this.#child = child;
    this.#channel = channel;
  }

  get isDone(): boolean {
    return this.acknowledgedSeq >= this.#log.seq;
  }

  /** Call it regularly while the oldest broadcast that the child lacks is overdue. */
  check(nowMs: number): void {
    const isHeard = this.#child.heardAtMs > this.#waitsSinceMs;
    const pauseMs = retransmitPauseMs(Math.max(0, this.#timeouts - 1), isHeard);
    if (nowMs < this.#waitsSinceMs + pauseMs) return;
    this.#waitsSinceMs = Math.floor(nowMs);
    this.#timeouts++;
    this.#send(1, nowMs);
  }

  /** The child has acknowledged more. */
  advanced(nowMs: number): void {
    this.#timeouts = 0;
    // With a long queue, the next broadcast may only now begin to cross the link.
    if (this.ownBytes > SMALL_BODY_BYTES) this.#waitsSinceMs = nowMs;
    this.repair.advanced(nowMs);
    if (this.#batchCount > 0) this.#send(Math.min(REFILLED_MAX, 2 * this.#batchCount), nowMs);
  }

  #send(countMax: number, nowMs: number): void {
    const batch: Message[] = [];
    for (let seq = this.acknowledgedSeq + 1; batch.length < countMax && this.#log.isOverdue(seq, nowMs); seq++) {
      batch.push(this.messageAt(seq));
    }
    const isCheap = !this.repair.isRepeating && isCheapToRepeat(batch, this);
    this.#batchCount = isCheap ? batch.length : 0;
    if (isCheap) for (const message of batch) this.repeat(message);
    else if (batch.length > 0) this.repair.suspect(nowMs);
  }

  get acknowledgedSeq(): number {
    return this.#child.broadcastAck;
  }

  get releasedSeq(): number {
    return this.#log.seq;
  }

  get ownBytes(): number {
    return this.#child.broadcastBytes;
  }

  get otherBytes(): number {
    return this.#channel.bytesInFlight;
  }

  get answersPings(): boolean {
    return this.#channel.isFullPeer;
  }

  messageAt(seq: number): Message {
    return this.#log.messageAt(seq);
  }

  repeat(message: Message): void {
    this.#channel.forward(message);
  }

  ping(): number | null {
    return this.#channel.ping();
  }
}
