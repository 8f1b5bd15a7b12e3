/** The contestants of the part `streams`: how each one serves a stream, and how another process opens it. */
import { Readable } from "node:stream";
import { connect } from "@nats-io/transport-node";
import { streamCall } from "fractal-tree";
import { createBroker } from "../peers/moleculer.js";
import { PEER, startParent, startWorker } from "./commands-contestants.js";
import { openerByHand, serveByHand } from "./streams-by-hand.js";
import { type OpenStream, type Order, produce, sharedMicros } from "./streams-chunks.js";

export interface Consumer {
  readonly open: OpenStream;
  /** Makes a plain call, and resolves with the time at which its handler ran. */
  readonly call?: (input: Uint8Array) => Promise<number>;
}

interface Contestant {
  serve(servers: string): Promise<void>;
  /** Needs a process that serves. */
  consumer(servers: string): Promise<Consumer>;
}

export const STREAM_CALL = "streamCall()";
export const BY_HAND = "credit by hand";

const OURS: Contestant = {
  serve: (servers) => startWorker(servers, { produce, time: sharedMicros }),
  async consumer(servers) {
    const node = await startParent(servers);
    return {
      open: (order) => streamCall<Uint8Array>(node, "bench.worker", "produce", order),
      call: (input) => node.command<number>("worker", "time", input),
    };
  },
};

const HAND_WRITTEN: Contestant = {
  serve: async (servers) => serveByHand(await connect({ servers })),
  consumer: async (servers) => ({ open: openerByHand(await connect({ servers })) }),
};

/** Its default, JSON, would write each byte as a decimal number. */
const BINARY = { serializer: "CBOR" };

const MOLECULER: Contestant = {
  async serve(servers) {
    const broker = createBroker(servers, "worker", BINARY);
    // Object mode keeps the chunks apart.
    const actions = { produce: ({ params }: { params: Order }) => Readable.from(produce(params)) };
    broker.createService({ name: "worker", actions });
    await broker.start();
  },
  async consumer(servers) {
    const broker = createBroker(servers, "caller", BINARY);
    await broker.start();
    await broker.waitForServices("worker");
    return { open: (order) => whenOpen(broker.call("worker.produce", order) as Promise<Readable>) };
  },
};

/** By variant. */
export const STREAMERS: ReadonlyMap<string, Contestant> = new Map([
  [STREAM_CALL, OURS],
  [BY_HAND, HAND_WRITTEN],
  [PEER, MOLECULER],
]);

/** A generator with `yield*` would cost Moleculer further promises for each chunk. */
function whenOpen(opening: Promise<Readable>): AsyncIterable<Uint8Array> {
  let chunks: AsyncIterator<Uint8Array> | undefined;
  const first = async (): Promise<IteratorResult<Uint8Array>> => {
    chunks = (await opening)[Symbol.asyncIterator]();
    return await chunks.next();
  };
  return { [Symbol.asyncIterator]: () => ({ next: () => chunks?.next() ?? first() }) };
}
