/** The process of the benchmark `soak` that runs the commands, and counts how often it ran each of them. */
import { connect } from "@nats-io/transport-node";
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { PLAIN_SUBJECT, type WorkerReport } from "./steady-load.js";

const { servers, concurrency, queueMax } = programInput() as {
  readonly servers: string;
  readonly concurrency: number;
  readonly queueMax: number;
};

/** Commands are numbered; how often each was run. */
let runs = new Uint8Array(1 << 20);
let started = 0;
let repeated = 0;
let running = 0;
let mostRunning = 0;
let mostQueued = 0;

function note(number: number): void {
  if (number >= runs.length) {
    const more = new Uint8Array(runs.length * 2);
    more.set(runs);
    runs = more;
  }
  if (runs[number] === 0) started++;
  else repeated++;
  runs[number] = 1;
  mostQueued = Math.max(mostQueued, node.status.queued);
  mostRunning = Math.max(mostRunning, ++running);
}

async function work({ number }: { readonly number: number }): Promise<number> {
  note(number);
  running--;
  return number;
}

const plain = await connect({ servers });
plain.subscribe(PLAIN_SUBJECT, { callback: (_error, request) => void request.respond() });
await plain.flush();
const transport = await connectNats({ servers, tree: "bench" });
const node = createNode({ path: "bench.worker", transport, concurrency, queueMax, commands: { work } });
await node.start();
await node.until("SYNCHRONIZED");
answerParent((): WorkerReport => {
  // What counts the runs is not the node's.
  return { started, repeated, mostRunning, mostQueued, heapBytes: heapBytes() };
});
reportToParent({ ready: true });
