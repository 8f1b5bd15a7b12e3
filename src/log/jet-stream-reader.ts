/**
 * Reads a stream from one record on, through one consumer: for as long as nothing is missing, doubled, or out of order.
 *
 * JS1. It takes only the sequence that follows. Where it goes on after an interruption it reads the last record again first, which
 *      must be the same: otherwise the stream was made anew, or restored from a backup, and grew since.
 */
import type { NatsMessageLike } from "../tree/transport/nats-connection.js";

/** Where a reader has arrived; the time is that at which the server took the record, and knows it from another one of its sequence. */
export interface Bookmark {
  readonly sequence: number;
  readonly time: string;
}

export interface Delivery extends Bookmark {
  readonly bytes: Uint8Array;
}

/** What comes from a consumer besides records has headers. */
export interface ConsumerMessage extends NatsMessageLike {
  readonly reply?: string;
  readonly headers?: { readonly code: number; get(name: string): string };
}

export type Found =
  /** The next record. */
  | Delivery
  /** Nothing new; the server wants an answer to this subject if it has one. */
  | { readonly answerTo: string }
  /** The last record again, or one before it. */
  | "known"
  /** Records are missing. */
  | "gap"
  /** The consumer is idle, although the stream has more records. */
  | "stalled"
  /** Another record is where the last one was. */
  | "replaced"
  /** What was read is not in this stream. */
  | "strange";

/** `$JS.ACK.<stream>.<consumer>.<deliveries>.<sequence>.<consumer's sequence>.<time>.<pending>`; newer servers put two tokens after the second. */
const TOKENS = 9;

/** Heartbeats in a row after which a consumer that owes records counts as stalled. */
const IDLE_MAX = 2;

export class JetStreamReader {
  #last: Bookmark | null;
  #isChecked: boolean;
  readonly #end: number;
  /** The highest sequence that the stream is known to have. */
  #expected: number;
  #idle = 0;

  /** Goes on after this record, or begins with the first; `end` is the last one that is there already. */
  constructor(last: Bookmark | null, end: number) {
    this.#last = last;
    this.#end = this.#expected = end;
    this.#isChecked = last === null;
  }

  get last(): Bookmark | null {
    return this.#last;
  }

  /** Whether it has read what was there. Servers tell with each record how many follow, but count some that were removed. */
  get isAtEnd(): boolean {
    return this.#isChecked && (this.#last?.sequence ?? 0) >= this.#end;
  }

  /** Notes that the stream has stored a record under this sequence. */
  expect(sequence: number): void {
    this.#expected = Math.max(this.#expected, sequence);
  }

  take(message: ConsumerMessage): Found {
    const { headers, reply = "" } = message;
    if (headers !== undefined && headers.code >= 100) {
      return this.#takeStatus(reply === "" ? headers.get("Nats-Consumer-Stalled") : reply);
    }
    this.#idle = 0;
    return this.#takeRecord(message.data, reply.split("."));
  }

  /** A status that needs no answer is a heartbeat. */
  #takeStatus(answerTo: string): Found {
    const isOwed = !this.#isChecked || (this.#last?.sequence ?? 0) < this.#expected;
    this.#idle = answerTo === "" && isOwed ? this.#idle + 1 : 0;
    return this.#idle >= IDLE_MAX ? "stalled" : { answerTo };
  }

  #takeRecord(bytes: Uint8Array, tokens: readonly string[]): Found {
    const at = tokens.length > TOKENS ? 2 : 0;
    const sequence = Number(tokens[at + 5]);
    const time = tokens[at + 7] ?? "";
    if (!this.#isChecked) return this.#check(sequence, time);
    if (this.#last !== null && sequence !== this.#last.sequence + 1) return "gap"; // JS1
    this.#last = { sequence, time };
    return { sequence, time, bytes };
  }

  #check(sequence: number, time: string): Found {
    // A server that was away may host the consumer before it has caught up, and then begins where its copy ends.
    if (sequence < (this.#last?.sequence ?? 0)) return "known";
    this.#isChecked = true;
    if (sequence !== this.#last?.sequence) return "strange";
    return time === this.#last.time ? "known" : "replaced"; // JS1
  }
}
