/**
 * Puts the news of one link's streams into packets, and hands each part of a packet to its stream. Both sides of a link have
 * one. Streams with news take turns, so a busy one delays another by at most one window.
 */
import type { Clock } from "../base/time/clock.js";
import type { Inflow } from "./inflow.js";
import type { Outflow } from "./outflow.js";
import { type Packet, type Part, sumOf } from "./packet.js";
import { PacketSize } from "./packet-size.js";

/** One side of a stream. */
export interface StreamEnd {
  readonly number: number;
  readonly outflow: Outflow;
  readonly inflow: Inflow;
  /** Returns the caller's `open` and `close`, each once. */
  takeNotice?(): Pick<Part, "open" | "close">;
  /** The other side has ended its direction. `failure` is its last chunk if it has failed. */
  ended(failure: Uint8Array | undefined): void;
  /** The other side has sent more than the window allows. */
  overrun(): void;
}

export interface News {
  readonly parts: readonly Part[];
  readonly chunks: readonly Uint8Array[];
}

/** What a part and the size of a chunk take in a packet's head, at most. */
const PART_BYTES = 128;
const SIZE_BYTES = 5;

/** Chunks are views, and so keep their whole message alive. They are copied if that is this many times as large. */
const WASTE_FACTOR_MAX = 8;

export class Multiplexer {
  readonly size: PacketSize;
  readonly #clock: Clock;
  readonly #flush: () => void;
  readonly #withNews = new Set<StreamEnd>();
  #isFlushDue = false;

  /** `flush` is called at the end of an event-loop iteration in which there was news. */
  constructor(clock: Clock, bytesMax: number, flush: () => void) {
    this.size = new PacketSize(clock, bytesMax);
    this.#clock = clock;
    this.#flush = () => {
      this.#isFlushDue = false;
      flush();
    };
  }

  get chunkBytesMax(): number {
    return this.size.bytesMax - PART_BYTES - SIZE_BYTES;
  }

  get hasNews(): boolean {
    return this.#withNews.size > 0;
  }

  noteNews(stream: StreamEnd): void {
    this.#withNews.add(stream);
    this.flushSoon();
  }

  flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#clock.defer(this.#flush);
  }

  /** Takes the news that fits into the packet with this number. A large chunk fills one alone. */
  take(number: number): News {
    const parts: Part[] = [];
    const chunks: Uint8Array[] = [];
    let bytesLeft = this.size.bytes;
    for (const stream of this.#withNews) {
      const { outflow } = stream;
      const sizes = fittingSizes(outflow.unsent, bytesLeft - PART_BYTES, parts.length === 0);
      if (parts.length > 0 && (bytesLeft < PART_BYTES || (sizes.length === 0 && outflow.unsent.length > 0))) break;
      chunks.push(...outflow.unsent.splice(0, sizes.length));
      parts.push(partOf(stream, sizes));
      bytesLeft -= PART_BYTES + SIZE_BYTES * sizes.length + sumOf(sizes);
      this.#withNews.delete(stream);
      if (outflow.unsent.length === 0) continue;
      this.#withNews.add(stream);
      break;
    }
    if (this.hasNews) this.size.filled(number);
    return { parts, chunks };
  }

  /** `streamOf` returns undefined for a stream that has ended here. */
  deliver({ head, body }: Packet, streamOf: (part: Part) => StreamEnd | undefined): void {
    this.size.confirmed(head.got);
    let start = 0;
    for (const part of head.parts) {
      const end = start + sumOf(part.sizes);
      const stream = streamOf(part);
      if (stream !== undefined) deliverPart(stream, part, body.subarray(start, end));
      start = end;
    }
  }
}

function fittingSizes(chunks: readonly Uint8Array[], bytes: number, needsOne: boolean): number[] {
  const sizes: number[] = [];
  let bytesLeft = bytes;
  for (const { length } of chunks) {
    bytesLeft -= length + SIZE_BYTES;
    if (bytesLeft < 0 && !(needsOne && sizes.length === 0)) break;
    sizes.push(length);
  }
  return sizes;
}

function partOf(stream: StreamEnd, sizes: readonly number[]): Part {
  const { outflow, inflow } = stream;
  const end = outflow.unsent.length === 0 ? outflow.end : undefined;
  if (end !== undefined) outflow.end = undefined;
  const { open, close } = stream.takeNotice?.() ?? {};
  const credit = inflow.takeCredit();
  return { stream: stream.number, open, close, credit, sizes: sizes.length === 0 ? undefined : sizes, end };
}

function deliverPart(stream: StreamEnd, { credit, sizes = [], end }: Part, view: Uint8Array): void {
  if (credit !== undefined) stream.outflow.grant(credit);
  const isKept = sizes.length > stream.inflow.readerCount;
  const isWasteful = isKept && view.length * WASTE_FACTOR_MAX < view.buffer.byteLength;
  const bytes = isWasteful ? new Uint8Array(view) : view;
  let start = 0;
  for (const size of end === "failed" ? sizes.slice(0, -1) : sizes) {
    if (!stream.inflow.add(bytes.subarray(start, start + size))) return stream.overrun();
    start += size;
  }
  if (end !== undefined) stream.ended(end === "failed" ? bytes.subarray(start) : undefined);
}
