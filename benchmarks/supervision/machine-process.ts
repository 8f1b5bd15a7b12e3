/** A process of the benchmark `supervision`: a machine whose children run a small machine, and get events from it. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, machineAt, memoryTransport, type Node, sendToNode } from "fractal-tree";
import { assign, createMachine, enqueueActions, setup } from "xstate";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { cpuInBatches, cpuOfEach, heapOfEach } from "./readings.js";

/** Long enough that a busy machine fails nothing. */
const LIMIT_MS = 3_600_000;
const WARM_UP_CHILDREN = 100;
/** Until the nodes of the warm-up can be collected. */
const CALMING_MS = 2_000;
/** In each batch. The heap is read after 120 events for each child, which fill its history. */
const ROUNDS = 20;

interface Tick {
  readonly type: "tick";
  readonly price: number;
}

interface Publish {
  readonly type: "publish";
  readonly ids: readonly string[];
}

/** The ticks of the present round that have not arrived, and what follows the last of them. */
const round = { missing: 0, end: (): void => {} };

function noteArrival(): void {
  round.missing--;
  if (round.missing === 0) round.end();
}

const quote = createMachine({
  types: { events: {} as Tick },
  context: { price: 0, ticks: 0 },
  on: {
    tick: {
      actions: [assign(({ context, event }) => ({ price: event.price, ticks: context.ticks + 1 })), noteArrival],
    },
  },
});

const venue = setup({ types: { events: {} as Publish } }).createMachine({
  on: {
    publish: {
      actions: enqueueActions(({ event, enqueue }) => {
        for (const id of event.ids) enqueue(sendToNode(id, { type: "tick", price: 1.5 }));
      }),
    },
  },
});

async function bySendToNode(root: Node, ids: readonly string[]): Promise<void> {
  const arrived = new Promise<void>((resolve) => (round.end = resolve));
  round.missing = ids.length;
  await machineAt(root, root.path).send({ type: "publish", ids });
  await arrived;
}

async function byMachineAt(root: Node, ids: readonly string[]): Promise<void> {
  await Promise.all(ids.map((id) => machineAt(root, `root.${id}`).send({ type: "tick", price: 1.5 })));
}

async function measure(children: number): Promise<readonly Reading[]> {
  await using root = createNode({
    path: "root",
    transport: memoryTransport(),
    logger: "silent",
    machine: venue,
    commandTimeoutMs: LIMIT_MS,
    supervision: { template: { machine: quote, startTimeoutMs: LIMIT_MS } },
  });
  await root.start();
  const toEach = Array.from({ length: children }, (_, index) => `m${index}`);
  const toOne = toEach.map(() => "m0");
  const events = (name: string, send: typeof byMachineAt, ids: readonly string[]): Promise<Reading> =>
    cpuInBatches(name, ROUNDS * children, async () => {
      for (let done = 0; done < ROUNDS; done++) await send(root, ids);
    });
  const emptyBytes = heapBytes();
  return [
    await cpuOfEach("start", children, () => Promise.all(toEach.map((id) => root.startChild({ id })))),
    heapOfEach(children, emptyBytes),
    await events("machineAt().send to each", byMachineAt, toEach),
    heapOfEach(children, emptyBytes, "heap after 120 events"),
    await events("sendToNode to each", bySendToNode, toEach),
    await events("machineAt().send to one", byMachineAt, toOne),
    await events("sendToNode to one", bySendToNode, toOne),
  ];
}

const input = programInput() as { readonly children: number };
if (input.children > WARM_UP_CHILDREN) {
  await measure(WARM_UP_CHILDREN);
  await sleep(CALMING_MS);
}
reportToParent(await measure(input.children));
