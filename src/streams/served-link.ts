/** The handlers' side of a link. It answers the exchanges of one caller by the rules in `packet.ts`. */
import { type Outcome, uncompleted } from "../tree/calls/call.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { EncodedResult } from "../tree/protocol/payloads/encoded-result.js";
import { UNDEFINED_PAYLOAD } from "../tree/protocol/payloads/payload.js";
import { EXCHANGES_MAX } from "../tree/protocol/stream-names.js";
import { Beats } from "./beats.js";
import { lost } from "./failure.js";
import { Multiplexer } from "./multiplexer.js";
import { encodePacket, type ExchangeHead, type Packet, type Part, POLLS_MAX } from "./packet.js";
import type { ServedStream } from "./served-stream.js";

export interface ServedLinkPort {
  readonly core: NodeCore;
  readonly beatMs: number;
  /** Returns the stream of a ticket, once. */
  redeem(id: string): ServedStream | undefined;
  forget(link: ServedLink, outcome: Outcome): void;
}

interface Exchange {
  /** Null once it is applied. */
  packet: Packet | null;
  readonly answer: Promise<EncodedResult>;
  readonly resolve: (answer: EncodedResult) => void;
}

/** The executor would account for its own `CANCELLED` as for a call that has a deadline. */
const CANCELLED = uncompleted("cancelled", "CANCELLED", "cancelled by the caller");
const NO_LINK = new EncodedResult(UNDEFINED_PAYLOAD);

export class ServedLink {
  readonly id: string;
  /** Each stays until the caller closes it, which it does when it has the last chunk. */
  readonly streams = new Map<number, ServedStream>();
  readonly #port: ServedLinkPort;
  readonly #multiplexer: Multiplexer;
  readonly #beats: Beats;
  /** By number, until the caller has confirmed the answer (STP1). */
  readonly #exchanges = new Map<number, Exchange>();
  #appliedCount = 0;
  #answeredCount = 0;
  #confirmedCount = 0;
  #isClosed = false;

  constructor(port: ServedLinkPort, { link, bytesMax }: ExchangeHead) {
    const { core, beatMs } = port;
    this.id = link;
    this.#port = port;
    this.#multiplexer = new Multiplexer(core.options.clock, Math.min(bytesMax, core.maxBodyBytes()), () =>
      this.flush(),
    );
    this.#beats = new Beats(core, beatMs, this);
  }

  exchange(packet: Packet<ExchangeHead>): Promise<EncodedResult> | null {
    const { number, got, isLast, parts } = packet.head;
    if (isLast === true) {
      for (const part of parts) this.#streamOf(part);
      this.close(CANCELLED);
      return null;
    }
    this.#beats.heard();
    while (this.#confirmedCount < Math.min(got, this.#answeredCount)) this.#exchanges.delete(this.#confirmedCount++);
    if (number < this.#confirmedCount || number >= this.#confirmedCount + EXCHANGES_MAX) return null;
    const exchange = this.#exchanges.get(number) ?? newExchange(packet);
    this.#exchanges.set(number, exchange);
    this.#applyInOrder();
    return exchange.answer;
  }

  flush(): void {
    while (this.#heldCount > (this.#multiplexer.hasNews ? 0 : POLLS_MAX)) this.#answerOldest(); // STP2
  }

  beat(): void {
    if (this.#heldCount > 0) this.#answerOldest();
  }

  fellSilent(): void {
    this.close(lost("the caller has fallen silent"));
  }

  /** Ends the streams that are left. The caller takes the empty answers for the end of the link. */
  close(outcome: Outcome): void {
    this.#isClosed = true;
    this.#port.forget(this, outcome);
    this.#beats.stop();
    for (const stream of this.streams.values()) stream.close(outcome);
    this.streams.clear();
    for (const { resolve } of this.#exchanges.values()) resolve(NO_LINK);
    this.#exchanges.clear();
  }

  get #heldCount(): number {
    return this.#isClosed ? 0 : this.#appliedCount - this.#answeredCount;
  }

  #applyInOrder(): void {
    for (let next = this.#exchanges.get(this.#appliedCount); next?.packet;) {
      const { packet } = next;
      next.packet = null;
      next = this.#exchanges.get(++this.#appliedCount);
      this.#multiplexer.deliver(packet, (part) => this.#streamOf(part));
    }
    if (this.#multiplexer.hasNews || this.#heldCount > POLLS_MAX) this.#multiplexer.flushSoon();
  }

  #streamOf({ stream: number, open, close }: Part): ServedStream | undefined {
    if (open !== undefined && close === true) this.#port.redeem(open)?.close(CANCELLED);
    else if (open !== undefined && !this.streams.has(number)) this.#open(number, open);
    const stream = this.streams.get(number);
    if (close === undefined) return stream;
    this.streams.delete(number);
    stream?.close(CANCELLED);
    return undefined;
  }

  #open(number: number, id: string): void {
    if (this.#isClosed) return;
    const stream = this.#port.redeem(id);
    // A caller must not be able to fill the link with made-up tickets.
    if (stream === undefined) return this.close(lost("the caller has shown a ticket that is not valid"));
    this.streams.set(number, stream);
    stream.open(this.#multiplexer, number);
  }

  #answerOldest(): void {
    const number = this.#answeredCount++;
    const { parts, chunks } = this.#multiplexer.take(number);
    this.#exchanges.get(number)?.resolve(new EncodedResult(encodePacket({ got: this.#appliedCount, parts }, chunks)));
  }
}

function newExchange(packet: Packet): Exchange {
  let resolve!: Exchange["resolve"];
  const answer = new Promise<EncodedResult>((given) => (resolve = given));
  return { packet, answer, resolve };
}
