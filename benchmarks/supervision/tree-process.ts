/** A process of the benchmark `supervision`: one supervisor with dynamic children in its own thread. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryTransport, type Node, type StartContext } from "fractal-tree";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { cpuInBatches, cpuOfEach, heapOfEach } from "./readings.js";

/** Long enough that a busy machine fails nothing. */
const LIMIT_MS = 3_600_000;
const STARTS_IN_FLIGHT = 100;
const BATCH_MAX = 300;
const BURST_MAX = 50;
const CALLS_PER_CHANGE = 20;
const WARM_UP_CHILDREN = 100;
/** Until the nodes of the warm-up can be collected. */
const CALMING_MS = 2_000;

const commands = { add: (count: number) => count + 1 };

/** `nodes` gets the latest incarnation of each child. */
function createSupervisor(nodes: Map<string, Node>): Node {
  const start = ({ id, path, transport }: StartContext): Node => {
    const node = createNode({ path, transport, commands });
    nodes.set(id, node);
    return node;
  };
  return createNode({
    path: "root",
    transport: memoryTransport(),
    logger: "silent",
    childrenMax: 1_000_000,
    shutdownTimeoutMs: LIMIT_MS,
    supervision: {
      template: { start, startTimeoutMs: LIMIT_MS, shutdown: LIMIT_MS },
      backoff: { baseMs: 1, maxMs: 1 },
      childIntensity: 1_000_000,
      intensity: 1_000_000,
    },
  });
}

async function repeat(count: number, operation: () => Promise<unknown>): Promise<void> {
  for (let done = 0; done < count; done++) await operation();
}

async function startAll(root: Node, children: number): Promise<void> {
  let next = 0;
  const startSome = async (): Promise<void> => {
    while (next < children) await root.startChild({ id: `c${next++}` });
  };
  await Promise.all(Array.from({ length: STARTS_IN_FLIGHT }, startSome));
}

/** Fails these children at once, and resolves when their next incarnations are ready. */
function restart(root: Node, children: readonly Node[]): Promise<void> {
  let missing = children.length;
  return new Promise((resolve) => {
    const unsubscribe = root.on("supervision.decided", ({ decision }) => {
      if (decision === "ready") missing--;
      if (missing > 0) return;
      unsubscribe();
      resolve();
    });
    for (const child of children) child.fail("the benchmark fails it");
  });
}

async function measure(children: number): Promise<readonly Reading[]> {
  const nodes = new Map<string, Node>();
  const root = createSupervisor(nodes);
  await root.start();
  const changes = Math.min(children, BATCH_MAX);
  const inTurn = (name: string, count: number, operation: () => Promise<unknown>): Promise<Reading> =>
    cpuInBatches(name, count, () => repeat(count, operation));
  const burst = Math.min(children, BURST_MAX);
  const bursts = Math.ceil(changes / burst);
  let restarts = 0;
  const nextChild = (): Node => {
    const child = nodes.get(`c${restarts++ % children}`);
    if (child === undefined) throw new Error("the child was never started");
    return child;
  };
  const restartBurst = (): Promise<void> => restart(root, Array.from({ length: burst }, nextChild));
  const emptyBytes = heapBytes();
  return [
    await cpuOfEach("start", children, () => startAll(root, children)),
    heapOfEach(children, emptyBytes),
    await inTurn("call", changes * CALLS_PER_CHANGE, () => root.call("root.c0", "add", 1)),
    await inTurn("restart", changes, () => restart(root, [nextChild()])),
    await cpuInBatches("restart in a burst", bursts * burst, () => repeat(bursts, restartBurst)),
    await inTurn("add and remove", changes, async () => root.terminateChild((await root.startChild({})).id)),
    await cpuOfEach("stop", children, () => root.stop()),
  ];
}

const input = programInput() as { readonly children: number };
if (input.children > WARM_UP_CHILDREN) {
  await measure(WARM_UP_CHILDREN);
  await sleep(CALMING_MS);
}
reportToParent(await measure(input.children));
