/** A process of the part `streams`: the producer or the consumer of one contestant. */
import { setTimeout as sleep } from "node:timers/promises";
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { measurable, type Measurable } from "../service/measurable.js";
import { consume, type Order, sharedMicros } from "./streams-chunks.js";
import { type Consumer, STREAMERS } from "./streams-contestants.js";

export interface StreamSettings {
  readonly servers: string;
  readonly variant: string;
  readonly role: "producer" | "consumer";
}

export interface CallDelays {
  readonly oneWayMicros: readonly number[];
  readonly roundTripMicros: readonly number[];
}

export interface Consumes extends Measurable {
  /** Reads this many streams at once to their ends, and returns the delays of the chunks that carry a time. */
  read(streams: number, order: Omit<Order, "stream">): Promise<readonly number[]>;
  /** Makes a call in place of each chunk of the order. */
  call(order: Omit<Order, "stream">): Promise<CallDelays>;
}

function consuming({ open, call }: Consumer): Pick<Consumes, "read" | "call"> {
  return {
    async read(streams, order) {
      const loops = Array.from({ length: streams }, (_, stream) => consume(open, { ...order, stream }));
      return (await Promise.all(loops)).flat();
    },
    async call({ chunks, chunkBytes, pauseMs }) {
      if (call === undefined) throw new Error("this contestant makes no calls");
      const input = Buffer.alloc(chunkBytes);
      const oneWayMicros: number[] = [];
      const roundTripMicros: number[] = [];
      while (oneWayMicros.length < chunks) {
        await sleep(pauseMs);
        const calledAtMicros = sharedMicros();
        oneWayMicros.push((await call(input)) - calledAtMicros);
        roundTripMicros.push(sharedMicros() - calledAtMicros);
      }
      return { oneWayMicros, roundTripMicros };
    },
  };
}

const { servers, variant, role } = programInput() as StreamSettings;
const contestant = STREAMERS.get(variant);
if (contestant === undefined) throw new Error(`there is no contestant ${variant}`);
if (role === "producer") {
  await contestant.serve(servers);
  serveParent(measurable(role));
} else {
  serveParent({ ...measurable(role), ...consuming(await contestant.consumer(servers)) } satisfies Consumes);
}
