/** A process of the benchmark `supervision`: one step of a machine lists many children, which must not block the event loop. */
import { setImmediate as nextIteration } from "node:timers/promises";
import { createNode, machineAt, memoryTransport, type NodeChildEvent, nodeChildren } from "fractal-tree";
import { assign, createMachine, setup } from "xstate";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";

/** Long enough that a busy machine fails nothing. */
const LIMIT_MS = 3_600_000;

interface Open {
  readonly type: "open";
  readonly seats: number;
}

let upCount = 0;

const seat = createMachine({ context: { score: 0 } });

/** Each child's news is a step that changes the snapshot, so all projections run again and again during the start. */
const tournament = setup({ types: { events: {} as Open | NodeChildEvent }, actors: { nodeChildren } }).createMachine({
  context: { ids: [] as string[], news: 0 },
  invoke: { src: "nodeChildren" },
  on: {
    open: { actions: assign({ ids: ({ event }) => Array.from({ length: event.seats }, (_, index) => `p${index}`) }) },
    "node.child": {
      guard: ({ event }) => event.status === "up",
      actions: [assign({ news: ({ context }) => context.news + 1 }), () => void upCount++],
    },
  },
});

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Returns the CPU time of each event-loop iteration until all children are up. */
async function iterationsOfStart(children: number): Promise<readonly number[]> {
  const iterationsMs: number[] = [];
  const isStarting = (): boolean => upCount < children;
  while (isStarting()) {
    const beforeMs = cpuMs();
    await nextIteration();
    iterationsMs.push(cpuMs() - beforeMs);
  }
  return iterationsMs;
}

async function measure(children: number): Promise<readonly Reading[]> {
  await using root = createNode({
    path: "root",
    transport: memoryTransport(),
    logger: "silent",
    machine: tournament,
    machineOptions: {
      children: ({ context }) => context.ids.map((id: string) => ({ id, args: { id } })),
      document: () => (id: string) => ({ seat: id, hand: ["ace", "king"] }),
      reported: (_snapshot, all) => ({ seated: all.filter(({ reported }) => reported !== undefined).length }),
      publicContext: ({ news }) => ({ news }),
    },
    supervision: {
      template: { machine: seat, machineOptions: { reported: ({ context }) => context }, startTimeoutMs: LIMIT_MS },
    },
  });
  await root.start();
  await root.until("SYNCHRONIZED");
  const opened = machineAt(root, "root").send({ type: "open", seats: children });
  const [iterationsMs] = await Promise.all([iterationsOfStart(children), opened]);
  const totalMs = iterationsMs.reduce((sum, eachMs) => sum + eachMs, 0);
  const longestMs = iterationsMs.reduce((maxMs, eachMs) => Math.max(maxMs, eachMs), 0);
  return [
    { case: "start", unit: "µs", value: (1_000 * totalMs) / children },
    { case: "longest block", unit: "% of the start", value: (100 * longestMs) / totalMs },
  ];
}

reportToParent(await measure((programInput() as { readonly children: number }).children));
