/** A process of the benchmark `service`: the heap of an idle, listed child with a small machine, on `memoryTransport`. */
import { setTimeout as sleep } from "node:timers/promises";
import { PATIENCE_MS, serveParent } from "../app/remote.js";
import { load } from "../builds/modules.js";
import { programInput } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";

export interface ListsChildren {
  /** Lengthens the list, and returns the heap of the process once all children are ready. */
  heapBytesWith(children: number): Promise<number>;
}

const SETTLE_MS = 300;

const { folder } = programInput() as { readonly folder: string };
const { createNode, machineAt, memoryTransport } = await load(folder, "fractal-tree");
const { assign, createMachine } = await load(folder, "xstate");

const session = createMachine({
  types: {} as { input: { seat: number } },
  context: ({ input }) => ({ seat: input.seat }),
});
const lobby = createMachine({
  context: { size: 0 },
  on: { resize: { actions: assign({ size: ({ event }) => event.size }) } },
});
const root = createNode({
  path: "lobby",
  transport: memoryTransport(),
  logger: "error",
  machine: lobby,
  machineOptions: {
    children: ({ context }) => Array.from({ length: context.size }, (_, seat) => ({ id: `s${seat}`, args: { seat } })),
  },
  supervision: { template: { machine: session, startTimeoutMs: PATIENCE_MS } },
});
let readyCount = 0;
root.on("supervision.decided", ({ decision }) => {
  if (decision === "ready") readyCount += 1;
});
await root.start();

async function heapBytesWith(size: number): Promise<number> {
  await machineAt(root, "lobby").send({ type: "resize", size });
  const isStarting = (): boolean => readyCount < size;
  while (isStarting()) await sleep(50);
  await sleep(SETTLE_MS);
  return heapBytes();
}

serveParent({ heapBytesWith } satisfies ListsChildren);
