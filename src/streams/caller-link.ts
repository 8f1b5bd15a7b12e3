/** The caller's side of a link. It makes the exchanges with one process by the rules in `packet.ts`, and ends with its last stream. */
import { exponentialDelayMs } from "../../machines/state/exponential-delay.js";
import { runDetached } from "../base/async-context.js";
import { directCallsTo } from "../pools/direct/feature.js";
import type { OutgoingCall } from "../tree/calls/call-entry.js";
import { type Outcome, uncompleted } from "../tree/calls/call.js";
import type { NodeParts } from "../tree/node/node-parts.js";
import type { Payload } from "../tree/protocol/payloads/payload.js";
import { BOOT_HEADER, EXCHANGES_MAX, STREAM_EXCHANGE } from "../tree/protocol/stream-names.js";
import { Beats } from "./beats.js";
import { lost } from "./failure.js";
import { Multiplexer, type StreamEnd } from "./multiplexer.js";
import {
  decodeAnswer,
  encodePacket,
  type ExchangeHead,
  type Packet,
  POLLS_MAX,
  SILENT_BEATS_MAX,
  type Ticket,
} from "./packet.js";

export interface CallerEnd extends StreamEnd {
  /** The link has ended with this stream still open. */
  fail(outcome: Outcome): void;
}

export interface CallerLinkPort {
  readonly node: NodeParts;
  nextCallId(): string;
  /** The link takes no more streams. */
  retired(link: CallerLink): void;
}

/** Rejections that a repeat would meet again. */
const LASTING: ReadonlySet<Outcome["code"]> = new Set<Outcome["code"]>([
  "FORBIDDEN",
  "TOO_LARGE_FOR_HOP",
  "UNKNOWN_COMMAND",
  "OUTSIDE_TREE",
]);

/** What a call takes beside its input and the two paths, and a packet beside its parts. */
const OVERHEAD_BYTES = 1_024;
/** A short stream needs few polls, so a link begins with these. */
const POLLS_FIRST = 2;
const RETRY_MIN_MS = 10;
const RETRY_MAX_MS = 250;

export class CallerLink {
  /** That of its first stream. */
  readonly ticket: Ticket;
  readonly multiplexer: Multiplexer;
  readonly #port: CallerLinkPort;
  readonly #beats: Beats;
  readonly #streams = new Map<number, CallerEnd>();
  /** By number: answers that have overtaken an earlier one. */
  readonly #early = new Map<number, Packet>();
  #streamCount = 0;
  #sentCount = 0;
  #appliedCount = 0;
  #state: "open" | "closing" | "closed" = "open";
  /** Why the latest exchange has failed, unless one has been answered since. */
  #obstacle = "";

  constructor(port: CallerLinkPort, ticket: Ticket) {
    const { core } = port.node;
    const pathBytes = ticket.path.length + core.path.length;
    const bytesMax = Math.min(core.maxBodyBytes(), ticket.bytesMax) - OVERHEAD_BYTES - 3 * pathBytes;
    this.ticket = ticket;
    this.multiplexer = new Multiplexer(core.options.clock, bytesMax, () => this.flush());
    this.#port = port;
    this.#beats = new Beats(core, ticket.beatMs, this);
  }

  /** Returns the stream's number. */
  add(stream: CallerEnd): number {
    this.#streams.set(this.#streamCount, stream);
    return this.#streamCount++;
  }

  delete(stream: CallerEnd): void {
    this.#streams.delete(stream.number);
  }

  flush(): void {
    while (this.#state === "open" && this.#sentCount - this.#appliedCount < this.#exchangesWanted) this.#exchange();
  }

  get #exchangesWanted(): number {
    return this.multiplexer.hasNews ? EXCHANGES_MAX : Math.min(POLLS_MAX, POLLS_FIRST + this.#appliedCount);
  }

  fellSilent(): void {
    if (this.#state === "closing") return this.#finish();
    const silence = `${this.ticket.path} has been silent for ${SILENT_BEATS_MAX * this.ticket.beatMs} ms`;
    this.fail(lost(this.#obstacle === "" ? silence : `${silence}: ${this.#obstacle}`));
  }

  /** Ends all streams, and tries once to tell their handlers. */
  fail(outcome: Outcome): void {
    for (const stream of this.#streams.values()) stream.fail(outcome);
    if (this.#state === "open") this.#exchange({ isForced: true });
    this.#finish();
  }

  #finish(): void {
    this.#state = "closed";
    this.#beats.stop();
  }

  /** The last one must follow all news, because a ticket that was never shown would keep its slot. */
  #exchange({ isForced } = { isForced: false }): void {
    const number = this.#sentCount++;
    const { parts, chunks } = this.multiplexer.take(number);
    const { bytesMax } = this.multiplexer.size;
    const isLast = isForced || (this.#streams.size === 0 && !this.multiplexer.hasNews) || undefined;
    if (isLast) {
      this.#state = "closing";
      this.#port.retired(this);
    }
    const head: ExchangeHead = { link: this.ticket.ftStream, number, got: this.#appliedCount, bytesMax, isLast, parts };
    this.#attempt(head, encodePacket(head, chunks), 0);
  }

  /** It is urgent, because the calls before it may be waiting for the slots of this link's streams. */
  #attempt(head: ExchangeHead, input: Payload, failures: number): void {
    const { core, work } = this.#port.node;
    const { path, boot, beatMs } = this.ticket;
    const call: OutgoingCall = {
      id: this.#port.nextCallId(),
      target: "",
      content: {
        name: STREAM_EXCHANGE,
        input,
        meta: { [BOOT_HEADER]: boot },
        deadlineAtMs: core.now() + SILENT_BEATS_MAX * beatMs,
        idempotent: false,
        urgent: true,
        minSyncVersion: 0,
        origin: null,
      },
      sink: { progress: () => {}, settle: (outcome) => this.#settled(head, input, failures, outcome) },
    };
    const direct = directCallsTo(this.#port.node, path, boot);
    if (direct !== undefined) return direct.submit(call);
    const { way, target } = work.wayToNode(path, STREAM_EXCHANGE);
    way.submit(call, target);
  }

  #settled(head: ExchangeHead, input: Payload, failures: number, outcome: Outcome): void {
    if (!this.#needs(head)) return;
    const isFinal = outcome.status === "completed" || outcome.status === "failed" || LASTING.has(outcome.code);
    if (!isFinal) {
      this.#obstacle = outcome.message;
      const retry = (): void => (this.#needs(head) ? this.#attempt(head, input, failures + 1) : undefined); // STP1
      const delayMs = exponentialDelayMs(RETRY_MIN_MS, RETRY_MAX_MS, failures + 1);
      runDetached(() => this.#port.node.core.wait(retry, delayMs));
    } else if (head.isLast === true) this.#finish();
    else if (outcome.status !== "completed")
      this.fail(uncompleted("unknown", outcome.code || "EXECUTOR_LOST", outcome.message));
    else this.#answered(head.number, decodeAnswer(outcome.output));
  }

  #needs({ isLast }: ExchangeHead): boolean {
    return !this.#port.node.core.isOver && this.#state === (isLast === true ? "closing" : "open");
  }

  #answered(number: number, answer: Packet | null): void {
    if (answer === null) return this.fail(lost(`${this.ticket.path} has restarted, or has given the stream up`));
    this.#beats.heard();
    this.#obstacle = "";
    this.#early.set(number, answer);
    for (
      let next = this.#early.get(this.#appliedCount);
      next !== undefined;
      next = this.#early.get(this.#appliedCount)
    ) {
      this.#early.delete(this.#appliedCount++);
      this.multiplexer.deliver(next, ({ stream }) => this.#streams.get(stream));
    }
    this.multiplexer.flushSoon();
  }
}
