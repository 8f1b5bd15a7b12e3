/** The chunks of the part `streams`: the source that all contestants send, and the loop that checks what arrives. */
import { setTimeout as sleep } from "node:timers/promises";

/** What a caller asks a producer for. */
export interface Order {
  /** Tells the streams of a round apart. */
  readonly stream: number;
  readonly chunks: number;
  readonly chunkBytes: number;
  /** The pause before each chunk. A chunk after a pause carries the time at which it was made. */
  readonly pauseMs: number;
}

export type OpenStream = (order: Order) => AsyncIterable<Uint8Array>;

const STREAM_AT = 0;
const NUMBER_AT = 4;
const TIME_AT = 8;

/** Reads the system's monotonic clock, which all processes of a machine share. */
export function sharedMicros(): number {
  return Number(process.hrtime.bigint()) / 1_000;
}

export async function* produce({ stream, chunks, chunkBytes, pauseMs }: Order): AsyncGenerator<Buffer> {
  for (let number = 0; number < chunks; number++) {
    if (pauseMs > 0) await sleep(pauseMs);
    const chunk = Buffer.allocUnsafe(chunkBytes).fill(number % 256);
    chunk.writeUInt32BE(stream, STREAM_AT);
    chunk.writeUInt32BE(number, NUMBER_AT);
    if (pauseMs > 0) chunk.writeDoubleBE(sharedMicros(), TIME_AT);
    yield chunk;
  }
}

/** Returns the delays of the chunks that carry a time. @throws Error unless each chunk arrives once, whole and in order */
export async function consume(open: OpenStream, order: Order): Promise<readonly number[]> {
  const delaysMicros: number[] = [];
  let count = 0;
  for await (const chunk of open(order)) {
    if (order.pauseMs > 0) delaysMicros.push(sharedMicros() - Buffer.from(chunk).readDoubleBE(TIME_AT));
    if (!isChunk(chunk, order, count)) throw new Error(`chunk ${count} of stream ${order.stream} is wrong`);
    count += 1;
  }
  if (count !== order.chunks) throw new Error(`stream ${order.stream} had ${count} of ${order.chunks} chunks`);
  return delaysMicros;
}

function isChunk(chunk: Uint8Array, { stream, chunkBytes }: Order, number: number): boolean {
  if (chunk.length !== chunkBytes || chunk[chunkBytes - 1] !== number % 256) return false;
  return uint32At(chunk, STREAM_AT) === stream && uint32At(chunk, NUMBER_AT) === number;
}

/** Reads a big-endian number without the allocation of a view. */
export function uint32At(bytes: Uint8Array, start: number): number {
  let value = 0;
  for (let place = start; place < start + 4; place++) value = value * 256 + (bytes[place] ?? 0);
  return value;
}
