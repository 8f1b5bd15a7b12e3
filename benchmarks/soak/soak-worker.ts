/** The process of the benchmark `soak` that runs the commands, and counts how often it ran each of them. */
import { connect } from "@nats-io/transport-node";
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { cpuMicros } from "../actors/load.js";
import { serveParent } from "../app/remote.js";
import { programInput } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { PLAIN_SUBJECT } from "./steady-load.js";

export interface SoakWorker {
  /** Returns how many commands were run again. */
  repeated(): Promise<number>;
  cpuMicros(): Promise<number>;
  /** Forces full collections. */
  heapBytes(): Promise<number>;
}

const { servers, concurrency, queueMax } = programInput() as {
  readonly servers: string;
  readonly concurrency: number;
  readonly queueMax: number;
};

/** Commands are numbered; how often each was run. */
let runs = new Uint8Array(1 << 20);
let repeated = 0;

function note(number: number): void {
  if (number >= runs.length) {
    const more = new Uint8Array(runs.length * 2);
    more.set(runs);
    runs = more;
  }
  if (runs[number] !== 0) repeated++;
  runs[number] = 1;
}

async function work({ number }: { readonly number: number }): Promise<number> {
  note(number);
  return number;
}

const plain = await connect({ servers });
plain.subscribe(PLAIN_SUBJECT, { callback: (_error, request) => void request.respond() });
await plain.flush();
const transport = await connectNats({ servers, tree: "bench" });
const node = createNode({ path: "bench.worker", transport, concurrency, queueMax, commands: { work } });
await node.start();
await node.until("SYNCHRONIZED");
serveParent({
  repeated: async () => repeated,
  cpuMicros: async () => cpuMicros(),
  heapBytes: async () => heapBytes(),
} satisfies SoakWorker);
