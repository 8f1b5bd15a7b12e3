/**
 * Puts a peer's sequenced messages in order, although the transport may lose, repeat or reorder them.
 *
 * A peer has two sequences. It numbers its messages to us 1, 2, 3, and its broadcasts to all children -1, -2, -3.
 *
 * Call `accept` with each message. If the result is "next", deliver the message, and then each that `takeAfter` returns.
 * Example: of 1, 3, 1, 2, the first is "next", 3 is "early", and the second 1 is a "duplicate". Then 2 is "next", and
 * `takeAfter` returns 3.
 */
import type { Message, UnknownMessage } from "../protocol/messages.js";
import { EarlyMessages } from "./early-messages.js";

type Received = Message | UnknownMessage;

/** The link over which a message came. Its time is read only if a message is, or was, early. */
interface Link {
  readonly heardAtMs: number;
}

/** An "early" message is kept until those before it have come. A "dropped" one is early too, but could not be kept. */
type Receipt = "next" | "duplicate" | "early" | "dropped";

export class SequenceReceiver {
  /** The number of the last message that arrived in order; 0 before the first. */
  receivedSeq = 0;
  /** The same for broadcasts, without the sign. */
  broadcastSeq: number;
  /** Exists only while a message is missing. */
  #early: EarlyMessages | null = null;

  constructor(broadcastStart: number) {
    this.broadcastSeq = broadcastStart;
  }

  accept(message: Received, link: Link): Receipt {
    const { seq } = message;
    const ahead = seq > 0 ? seq - this.receivedSeq : -seq - this.broadcastSeq;
    if (ahead < 1) return "duplicate";
    if (ahead > 1) return this.keep(message, ahead, link.heardAtMs);
    this.advanceTo(seq);
    return "next";
  }

  /** Returns the message that follows a delivered one in its sequence, if it came early. */
  takeAfter({ seq }: Received, link: Link): Received | undefined {
    if (this.#early === null) return undefined;
    const next = this.#early.take(seq + Math.sign(seq), link.heardAtMs);
    if (this.#early.isEmpty) this.#early = null;
    if (next !== undefined) this.advanceTo(next.seq);
    return next;
  }

  private keep(message: Received, ahead: number, nowMs: number): Receipt {
    this.#early ??= new EarlyMessages();
    return this.#early.keep(message, ahead, nowMs) ? "early" : "dropped";
  }

  private advanceTo(seq: number): void {
    if (seq > 0) this.receivedSeq = seq;
    else this.broadcastSeq = -seq;
  }
}
