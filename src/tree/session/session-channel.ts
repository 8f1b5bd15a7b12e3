/**
 * What the two ends of a link use of their session. A peer that may be anywhere has a `Channel`, and a peer in our own
 * thread has a `LocalChannel`. Both deliver sequenced messages once and in order.
 */
import type { Frame, Message } from "../protocol/messages.js";

export interface SessionChannel {
  readonly session: string;
  /** False for a plain child, which joins no parts and answers no pings. */
  readonly isFullPeer: boolean;
  /** Afterwards nothing is sent or delivered, and no timer is left. */
  close(): void;

  // Sending

  /** Sends a message with the next batch. `sequenced` overrides the default of its kind. */
  send(message: Message, sequenced?: boolean): void;
  /** Adds a message to the batch as it is: one that needs no number, or already has one. */
  forward(message: Message): void;
  /** Writes an unsequenced message now, unless a batch is waiting that it can join. */
  sendAlone(message: Message): void;
  /** Writes the batch now. */
  flush(): void;
  /** Like `flush`, but also writes the messages that wait for capacity: the session is about to end. */
  flushAll(): void;
  /** Sends our acknowledgement and credit without further delay. */
  acknowledge(): void;
  /** Asks the peer for a sign of life. */
  probe(): void;
  /** The number of the last sequenced message sent; 0 before the first. */
  readonly sentSeq: number;
  /** When the last frame was written. */
  readonly lastSentMs: number;

  // Receiving

  receive(frame: Frame): void;
  receiveBroadcast(frame: Frame): void;
  /** Notes that the peer has all our messages up to this number. */
  takeAck(seq: number): void;
  /** The number of the last sequenced message that arrived in order; 0 before the first. */
  readonly receivedSeq: number;
  /** The peer has all our messages up to this number. */
  readonly acknowledgedSeq: number;
  readonly unacknowledgedCount: number;
  /** The number of calls that the peer takes in this session. */
  readonly peerCredit: number;

  // Only a network is slow, or loses frames. `Channel` describes these members.

  readonly isFull: boolean;
  readonly isBackedUp: boolean;
  readonly isOverdue: boolean;
  readonly unansweredMs: number;
  readonly bytesPerSecond: number;
  readonly unacknowledged: readonly Message[];
  ping?(): number | null;
  reconnected?(): void;
  withholdAck?(): void;
  acknowledgeAlone?(): void;
}
