/**
 * Chooses which of a link's calls is sent next, and sends it. It ends no call: that is up to `CallTable`.
 *
 * The peer's _credit_ is how many calls it takes in this session, in all. A call is sent in one of four ways: within that
 * credit, or beyond it as an urgent, a bypassing (K6) or a nested call (K8).
 *
 * K2. No call is sent beyond the peer's credit and `firstCredit`, but for a few urgent ones and those of K6 and K8; what
 *     waits for credit is bounded.
 * K6. Credit measures the queue of the peer's own handlers. Calls that bypass that queue may borrow credit, which their
 *     arrival repays. Borrowing begins again only when all is repaid, so the other calls get their turn.
 * K7. While the link is full, only urgent calls are sent. The others wait here, where they can expire or be skipped.
 *     Unused credit adds to the room for them, so a full link rejects no call that a free one would take.
 * K8. A nested call borrows credit too, because the calls that hold the credit wait for it (`CallChains`). If the peer has
 *     no place for it, it waits for credit after all, before the other calls.
 */
import { URGENT_CALLS_MAX } from "./call.js";
import { CallChains, type ChainCount, hopsOf } from "./call-chains.js";
import type { CallEntry, OutgoingCall } from "./call-entry.js";
import { bypasses, CallQueue } from "./call-queue.js";
import { LinkShedder, type LinkShedderPort } from "./link-shedder.js";

export interface CallSchedulerPort extends LinkShedderPort {
  /** The link has enough calls in flight. Call `grant` after each acknowledgement, which may end that. */
  readonly isFull: boolean;
  /** Most calls waiting for credit or for a peer; as many idempotent ones may wait behind them. */
  readonly queueMax: number;
  /** The peer takes urgent calls beyond its credit. */
  readonly takesUrgent: boolean;
  /** Calls that a session may send before the peer has granted any. */
  readonly firstCredit: number;
  transmit(call: OutgoingCall): void;
}

export interface ScheduledCalls {
  readonly underWay: Iterable<CallEntry>;
  /** Ends a call that was taken from the queue, because it has too little time left. */
  skip(entry: CallEntry): void;
}

/** What is to be done with a new call. */
export type Admission = "send" | "borrow" | "wait" | "reject";

const BORROWED_MAX = 256;
/** In multiples of `queueMax`: a nested call finds room behind the most that other calls can take. */
const NESTED_QUEUES = 3;

export class CallScheduler {
  readonly #port: CallSchedulerPort;
  readonly #calls: ScheduledCalls;
  #isOpen = false;
  /** Our executor takes nothing new, and another one is on its way: nothing is sent. */
  isHeld = false;
  /** Calls sent in this session, compared with the peer's credit. */
  #sent = 0;
  #credit = 0;
  #borrowed = 0;
  #beside = 0;
  /** Sent past the table in a session that is not open for its own calls yet. */
  #early = 0;
  /** Null while no call waits to be sent. */
  #queue: CallQueue | null = null;
  /** Made when a call that follows from another has to wait. */
  #chains: CallChains | null = null;
  /** Exists until the calls that have waited for a full link have ended. */
  #shedder: LinkShedder | null = null;
  #isPumpDue = false;

  constructor(port: CallSchedulerPort, calls: ScheduledCalls) {
    this.#port = port;
    this.#calls = calls;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** The calls that wait to be sent, in their order; null if there are none. */
  get waiting(): Iterable<CallEntry> | null {
    return this.#queue;
  }

  /** Calls that can be sent without waiting. */
  get slack(): number {
    return this.#isSending && this.#queue === null && !this.#port.isFull ? this.#credit - this.#sent : 0;
  }

  /** The calls that wait only because the link is full. */
  get behindFullLink(): Iterable<CallEntry> {
    if (this.#queue === null || !this.#isSending || !this.#port.isFull) return [];
    return this.#sent < this.#credit ? this.#queue : this.#queue.bypassing;
  }

  get sentMark(): number {
    return this.#sent - this.#beside;
  }

  sentBeside(): void {
    this.#sent++;
    this.#beside++;
    if (!this.#isOpen) this.#early++;
  }

  /** Begins a session with an empty queue. Call `enqueue` for each call that is to be sent in it, and then `pump`. */
  open(): void {
    this.#isOpen = true;
    this.isHeld = false;
    this.#sent = this.#early;
    this.#credit = this.#port.firstCredit;
    this.#borrowed = 0;
    this.#queue = null;
    this.#chains = null;
  }

  shut(): void {
    this.#isOpen = false;
  }

  /** What was sent past the table so far does not count in the next session. */
  forgetEarly(): void {
    this.#early = 0;
  }

  grant(credit: number): void {
    if (credit > this.#credit && credit >= this.#sent) this.#borrowed = 0; // K6
    if (credit > this.#credit) this.#credit = credit;
    // Also without new credit, because the link may no longer be full (K7).
    if (this.#chains?.mayBeRejected === true) this.pumpAfterFrame();
    else this.pump();
  }

  admissionOf(call: OutgoingCall): Admission {
    if (this.slack > 0 || this.#isUrgentNow(call)) return "send";
    const waiting = this.countWaitingLike(call);
    const isBypassing = bypasses(call);
    if (isBypassing && waiting === 0 && this.#mayBorrow) return "borrow";
    const waitingMax = (call.content.idempotent ? 2 : 1) * this.#port.queueMax + this.#unusedCredit(isBypassing);
    return waiting < waitingMax || this.#fitsAsNested(call, waiting) ? "wait" : "reject"; // K2
  }

  /** Bypassing calls have a bound of their own. */
  countWaitingLike(call: OutgoingCall): number {
    if (this.#queue === null) return 0;
    const { size, bypassingCount } = this.#queue;
    return bypasses(call) ? bypassingCount : size - bypassingCount;
  }

  countChain(call: OutgoingCall): ChainCount {
    return this.#needChains().count(call);
  }

  send(entry: CallEntry): void {
    this.countAsSent(entry);
    this.#shedder?.sent(entry);
    this.#port.transmit(entry.call);
  }

  borrow(entry: CallEntry): void {
    this.#borrowed++;
    this.send(entry);
  }

  /** As `send`, for a call that a broadcast brings to the peer. */
  countAsSent(entry: CallEntry): void {
    entry.markSent();
    this.#sent++;
    if (this.#chains !== null && !bypasses(entry.call)) this.#chains.sent(entry);
    entry.sent();
  }

  /** `wasRejected` says that the peer had no place for it as a nested call. */
  enqueue(entry: CallEntry, wasRejected: boolean): void {
    const { call } = entry;
    if (!bypasses(call) && (this.#chains !== null || hopsOf(call) > 0)) this.#needChains().waits(entry);
    (this.#queue ??= new CallQueue()).add(entry, wasRejected);
  }

  /** Call it after `enqueue` for a new call, which may be nested, or skipped later. */
  arrived(entry: CallEntry): void {
    if (this.#port.isFull) (this.#shedder ??= new LinkShedder(this.#port)).waits(entry);
    this.sendNested();
  }

  dequeue(entry: CallEntry): void {
    if (this.#queue === null) return;
    this.#queue.delete(entry);
    if (this.#queue.size === 0) this.#queue = null;
  }

  /** The call has left the table, in whatever way. */
  forget(entry: CallEntry): void {
    this.dequeue(entry);
    this.#chains?.ended(entry);
    if (this.#chains?.isIdle === true) this.#chains = null;
    if (this.#shedder === null) return;
    this.#shedder.ended(entry);
    if (this.#shedder.isIdle) this.#shedder = null;
  }

  /** Notes that the peer had no place for a call. Returns whether it was sent as a nested one, and is to wait for credit. */
  rejected(entry: CallEntry): boolean {
    return this.#chains?.rejected(entry) === true; // K8
  }

  /** Sends all that may be sent. */
  pump(): void {
    if (this.#queue === null || !this.#isSending) return;
    const skipped = this.#sendWaiting();
    this.#sendBypassing();
    this.sendNested();
    // Last, because a caller may answer its outcome with another call.
    for (const entry of skipped) this.#calls.skip(entry);
  }

  /** A frame's credit is read before its answers. A call that one of them rejects must not be overtaken meanwhile. */
  pumpAfterFrame(): void {
    if (this.#isPumpDue) return;
    this.#isPumpDue = true;
    this.#port.clock.defer(() => {
      this.#isPumpDue = false;
      this.pump();
    });
  }

  /** K8 */
  sendNested(): void {
    while (this.#chains !== null && this.#mayBorrow) {
      const entry = this.#chains.takeNested();
      if (entry === undefined) return;
      this.dequeue(entry);
      this.borrow(entry);
    }
  }

  /** Sends as much as the credit and the link allow. Returns the calls that it took from the queue to be skipped. */
  #sendWaiting(): readonly CallEntry[] {
    const skipped: CallEntry[] = [];
    for (let entry = this.#queue?.first; entry !== undefined && this.#isSending; entry = this.#queue?.first) {
      const mustWait = this.#sent >= this.#credit || this.#port.isFull; // K2, K7
      if (mustWait && !this.#isUrgentNow(entry.call)) break;
      this.dequeue(entry);
      if (this.#queue !== null && this.#shedder?.skips(entry) === true) skipped.push(entry);
      else this.send(entry);
    }
    // They have no outcome yet, and must not be sent as nested calls meanwhile.
    for (const entry of skipped) this.#chains?.ended(entry);
    return skipped;
  }

  #sendBypassing(): void {
    for (let entry = this.#queue?.firstBypassing; entry !== undefined; entry = this.#queue?.firstBypassing) {
      if (!this.#mayBorrow) return;
      this.dequeue(entry);
      this.borrow(entry);
    }
  }

  get #isSending(): boolean {
    return this.#isOpen && !this.isHeld;
  }

  #isUrgentNow({ content }: OutgoingCall): boolean {
    if (!content.urgent || !this.#isSending || !this.#port.takesUrgent) return false;
    return this.#sent < this.#credit + this.#borrowed + URGENT_CALLS_MAX;
  }

  /** A peer that has granted nothing yet may not be ready for calls. */
  get #mayBorrow(): boolean {
    if (!this.#isSending || !this.#port.takesUrgent || this.#port.isFull) return false;
    return this.#credit > this.#port.firstCredit && this.#borrowed < BORROWED_MAX; // K6
  }

  #unusedCredit(isBypassing: boolean): number {
    if (!this.#port.isFull) return 0;
    const borrowable = isBypassing ? BORROWED_MAX - this.#borrowed : 0;
    return Math.max(0, this.#credit - this.#sent) + borrowable; // K7
  }

  #fitsAsNested(call: OutgoingCall, waiting: number): boolean {
    if (hopsOf(call) === 0 || bypasses(call) || waiting >= NESTED_QUEUES * this.#port.queueMax) return false;
    return this.countChain(call).outer > 0;
  }

  #needChains(): CallChains {
    this.#chains ??= new CallChains(Array.from(this.#calls.underWay).filter(isAtPeersHandlers));
    return this.#chains;
  }
}

function isAtPeersHandlers({ state, call }: CallEntry): boolean {
  return state === "sent" && !bypasses(call);
}
