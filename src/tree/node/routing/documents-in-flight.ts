/** The documents that one session has not acknowledged. They show when a link carries less than its parent publishes. */
import type { ChildLink } from "../children/child-link.js";

/** Fewer bytes delay nothing for long, however slow the link is. */
const BACKLOG_BYTES_MIN = 16_384;
/** A fast link acknowledges sooner, so it is sent every version. */
const BACKLOG_AGE_MIN_MS = 250;

export interface DocumentInFlight {
  readonly isBroadcast: boolean;
  /** The number of its last message, among the broadcasts or in the session. */
  readonly seq: number;
  readonly bytes: number;
  readonly sentAtMs: number;
}

export class DocumentsInFlight {
  readonly #link: ChildLink;
  #session = "";
  /** Oldest first. */
  #documents: DocumentInFlight[] = [];

  constructor(link: ChildLink) {
    this.#link = link;
  }

  add(document: DocumentInFlight): void {
    this.#forgetSettled();
    this.#documents.push(document);
  }

  isBacklog(nowMs: number): boolean {
    this.#forgetSettled();
    const [oldest] = this.#documents;
    if (oldest === undefined || nowMs - oldest.sentAtMs < BACKLOG_AGE_MIN_MS) return false;
    return this.#documents.reduce((sum, { bytes }) => sum + bytes, 0) >= BACKLOG_BYTES_MIN;
  }

  /** Whether the child has a backlog although it is answering. */
  isSlow(nowMs: number): boolean {
    return this.isBacklog(nowMs) && this.#link.heardAtMs > (this.#documents[0]?.sentAtMs ?? Infinity);
  }

  #forgetSettled(): void {
    const { session, channel, broadcastAck } = this.#link;
    if (session !== this.#session) this.#documents = [];
    this.#session = session;
    const ack = channel?.acknowledgedSeq ?? 0;
    const first = this.#documents.findIndex(({ isBroadcast, seq }) => seq > (isBroadcast ? broadcastAck : ack));
    this.#documents.splice(0, first === -1 ? Infinity : first);
  }
}
