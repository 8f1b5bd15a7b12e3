/**
 * The protocol of streams. It consists of calls, so it needs no message of its own and takes every way that a call takes.
 *
 * A call with the header `ft-stream` opens a stream, and the handler's node answers it with a _ticket_. All streams between
 * two processes then share one _link_, which the caller drives with numbered _exchanges_: calls of `ft.node.stream`, whose
 * input and result are each a _packet_. A packet has a _part_ for each stream that has news.
 *
 * STP1. The handler's node applies and answers the exchanges in the order of their numbers, each once. It keeps an answer
 *       until the caller has confirmed it, so the caller can repeat an exchange after any failure.
 * STP2. It holds up to `POLLS_MAX` exchanges back, so that a chunk can leave at once. It answers one in each _beat_, and
 *       the caller replaces it. Either side ends the link after `SILENT_BEATS_MAX` beats without a packet.
 * STP3. A side sends a stream's chunks only within the window that the other side has granted. So a stalled stream has
 *       nothing in flight, and holds up no other.
 */
import { isBytes } from "../base/realms.js";
import { decodePayload, encodePayload, type Payload, payloadBytes } from "../tree/protocol/payloads/payload.js";
import { PayloadPieces } from "../tree/protocol/payloads/payload-pieces.js";
import { Reader } from "../tree/protocol/reader.js";
import { EXCHANGES_MAX } from "../tree/protocol/stream-names.js";

export const POLLS_MAX = EXCHANGES_MAX / 2;

/** A root may be silent for `deadMs` before it is replaced, and a stream must outlast that by half. */
export const BEATS_PER_DEAD_TIME = 6;
export const SILENT_BEATS_MAX = 9;

/** How far a source may be read ahead of the other side's loop. The chunk that fills the window may exceed its bytes. */
export const WINDOW_CHUNKS = 64;
export const WINDOW_BYTES_MAX = 512 * 1_024;
export const WINDOW_BYTES_MIN = 16 * 1_024;
const SHARED_BYTES = 16 * 1_024 * 1_024;

/** The windows of a node's streams get smaller as it has more of them. */
export function windowBytesAmong(streams: number): number {
  return Math.max(WINDOW_BYTES_MIN, Math.min(WINDOW_BYTES_MAX, Math.floor(SHARED_BYTES / streams)));
}

export interface Ticket {
  /** It is random, because it is the only permission that the stream's exchanges need. */
  readonly ftStream: string;
  readonly path: string;
  readonly boot: string;
  readonly beatMs: number;
  /** The size of the largest message that the handler's node can carry. */
  readonly bytesMax: number;
}

/** How many chunks and bytes the reader has taken in all, and how many bytes the writer may be ahead of that. */
export type Credit = readonly [count: number, bytes: number, windowBytes: number];

export interface Part {
  /** The caller numbers the streams of a link. */
  readonly stream: number;
  /** From the caller, in the stream's first part: the ticket's id. The handler starts then. */
  readonly open?: string | undefined;
  /** From the caller, in the stream's last part: it needs nothing more. */
  readonly close?: true | undefined;
  readonly credit?: Credit | undefined;
  /** The sizes of its chunks, which are payloads in the packet's body. */
  readonly sizes?: readonly number[] | undefined;
  /** No chunk follows. With `failed`, the last one is a `Failure`. */
  readonly end?: "done" | "failed" | undefined;
}

export interface Head {
  /** How many packets the sender has applied. */
  readonly got: number;
  readonly parts: readonly Part[];
}

export interface ExchangeHead extends Head {
  /** The id of the link's first stream. */
  readonly link: string;
  readonly number: number;
  /** The size of the largest packet that both sides can carry. */
  readonly bytesMax: number;
  /** The link ends, with all its streams. Such an exchange need not wait for its turn. */
  readonly isLast?: true | undefined;
}

export interface Packet<Fields extends Head = Head> {
  readonly head: Fields;
  /** The chunks of all parts, one after the other. */
  readonly body: Uint8Array;
}

const PAIR = Uint8Array.of(0x92);
const BIN_32 = 0xc6;

/** Writes the payload `[head, body]`. The general encoder would need the body as one piece, and copy it again. */
export function encodePacket(head: Head, chunks: readonly Uint8Array[]): PayloadPieces {
  const bodyHeader = Buffer.allocUnsafe(5);
  bodyHeader[0] = BIN_32;
  bodyHeader.writeUInt32BE(new PayloadPieces(chunks).length, 1);
  return new PayloadPieces([PAIR, encodePayload(head, "packet"), bodyHeader, ...chunks]);
}

const reader = new Reader();

/** Returns null for anything else. The body is a view of the answer. */
export function decodeAnswer(payload: Payload): Packet | null {
  try {
    reader.open(payloadBytes(payload));
    return reader.list() === 2 ? packetOf(decodePayload(reader.skip(), "packet"), reader.bin()) : null;
  } catch {
    return null;
  } finally {
    reader.close();
  }
}

/** Returns null for anything else. */
export function exchangeIn(input: unknown): Packet<ExchangeHead> | null {
  const packet = Array.isArray(input) ? packetOf(input[0], input[1]) : null;
  const { link, number, bytesMax } = (packet?.head ?? {}) as Partial<ExchangeHead>;
  return typeof link === "string" && isCount(number) && isCount(bytesMax) ? (packet as Packet<ExchangeHead>) : null;
}

export function isTicket(value: unknown): value is Ticket {
  const { ftStream, path, boot, beatMs, bytesMax } = (value ?? {}) as Partial<Ticket>;
  return [ftStream, path, boot].every((text) => typeof text === "string") && isCount(beatMs) && isCount(bytesMax);
}

function packetOf(head: unknown, body: unknown): Packet | null {
  const { got, parts } = (head ?? {}) as Partial<Head>;
  if (!isCount(got) || !Array.isArray(parts) || !parts.every(isPart) || !isBytes(body)) return null;
  const bytes = parts.reduce((sum, { sizes }) => sum + sumOf(sizes), 0);
  return bytes === body.length ? { head: head as Head, body } : null;
}

function isPart(value: unknown): value is Part {
  const { stream, credit = [0, 0, 0], sizes = [] } = (value ?? {}) as Partial<Part>;
  return isCount(stream) && areCounts(credit) && credit.length === 3 && areCounts(sizes);
}

function areCounts(value: unknown): boolean {
  return Array.isArray(value) && value.every(isCount);
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

export function sumOf(sizes: readonly number[] = []): number {
  return sizes.reduce((sum, size) => sum + size, 0);
}
