/**
 * Streams with credit, written by hand on the NATS client. Each chunk is one message behind a sequence number, and the
 * reader grants credit whenever it has taken half of the window. There are no heartbeats, repeats or cancellations.
 */
import { createInbox, type NatsConnection } from "@nats-io/transport-node";
import { pack, unpack } from "msgpackr";
import { type OpenStream, type Order, produce, uint32At } from "./streams-chunks.js";

const OPEN = "by-hand.open";
const CREDIT = "by-hand.credit";
const NUMBER_BYTES = 4;

/** The windows of `streamCall`. */
const WINDOW_CHUNKS = 64;
const WINDOW_BYTES_MAX = 512 * 1_024;
const WINDOW_BYTES_MIN = 16 * 1_024;
const SHARED_BYTES = 16 * 1_024 * 1_024;

type Opening = readonly [subject: string, window: number, order: Order];
/** The writer may send the chunks whose numbers are below the limit. */
type Credit = readonly [subject: string, limit: number];

interface Writer {
  limit: number;
  wake: (() => void) | null;
}

interface Reader {
  readonly messages: Uint8Array[];
  wake: (() => void) | null;
}

export async function serveByHand(connection: NatsConnection): Promise<void> {
  const writers = new Map<string, Writer>();
  async function write([subject, window, order]: Opening): Promise<void> {
    const writer: Writer = { limit: window, wake: null };
    writers.set(subject, writer);
    let number = 0;
    for await (const chunk of produce(order)) {
      connection.publish(subject, numbered(number++, chunk));
      while (number >= writer.limit) await woken(writer);
    }
    connection.publish(subject, numbered(number, new Uint8Array()));
    writers.delete(subject);
  }
  connection.subscribe(OPEN, { callback: (_, { data }) => void write(unpack(data) as Opening) });
  connection.subscribe(CREDIT, {
    callback: (_, { data }) => {
      const [subject, limit] = unpack(data) as Credit;
      const writer = writers.get(subject);
      if (writer === undefined) return;
      writer.limit = limit;
      wake(writer);
    },
  });
  await connection.flush();
}

/** All streams share one subscription. A message with only a number ends a stream. */
export function openerByHand(connection: NatsConnection): OpenStream {
  const inbox = createInbox();
  const readers = new Map<string, Reader>();
  let streamCount = 0;
  connection.subscribe(`${inbox}.*`, {
    callback: (_, { subject, data }) => {
      const reader = readers.get(subject);
      if (reader === undefined) return;
      reader.messages.push(data);
      wake(reader);
    },
  });
  return async function* read(order) {
    const subject = `${inbox}.${++streamCount}`;
    const reader: Reader = { messages: [], wake: null };
    readers.set(subject, reader);
    const windowNow = (): number => windowAmong(readers.size, order.chunkBytes);
    let limit = windowNow();
    connection.publish(OPEN, pack([subject, limit, order] satisfies Opening));
    for (let taken = 1; ; taken++) {
      if (reader.messages.length === 0) await woken(reader);
      const message = reader.messages.shift();
      if (message === undefined || uint32At(message, 0) !== taken - 1) throw new Error("a chunk was lost");
      if (message.length === NUMBER_BYTES) break;
      const window = windowNow();
      if (limit - taken <= window / 2) {
        limit = taken + window;
        connection.publish(CREDIT, pack([subject, limit] satisfies Credit));
      }
      yield message.subarray(NUMBER_BYTES);
    }
    readers.delete(subject);
  };
}

/** Returns a window in chunks. */
function windowAmong(streams: number, chunkBytes: number): number {
  const bytes = Math.max(WINDOW_BYTES_MIN, Math.min(WINDOW_BYTES_MAX, SHARED_BYTES / streams));
  return Math.min(WINDOW_CHUNKS, Math.ceil(bytes / chunkBytes));
}

function numbered(number: number, chunk: Uint8Array): Uint8Array {
  const message = Buffer.allocUnsafe(NUMBER_BYTES + chunk.length);
  message.writeUInt32BE(number);
  message.set(chunk, NUMBER_BYTES);
  return message;
}

function woken(side: Reader | Writer): Promise<void> {
  return new Promise((resolve) => (side.wake = resolve));
}

function wake(side: Reader | Writer): void {
  side.wake?.();
  side.wake = null;
}
