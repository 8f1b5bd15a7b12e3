/**
 * A process of the benchmark `supervision`: all children of one machine start at once, crash at once, and end at once. The
 * parent sends each crashed child an event, which waits for its restart. All limits and timeouts are the defaults.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  createNode,
  machineAt,
  memoryTransport,
  type Node,
  type NodeChildEvent,
  nodeChildren,
  sendToNode,
  type Transport,
} from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { assign, enqueueActions, fromCallback, setup } from "xstate";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { cpuOfEach } from "./readings.js";

export interface MassInput {
  readonly children: number;
  /** With a server, `startChild` adds the children to a middle node, which stops. Without, the root lists them, and they finish. */
  readonly servers: string | null;
}

interface Open {
  readonly type: "open";
  readonly ids: readonly string[];
}

const WARM_UP_CHILDREN = 300;
const POLL_MS = 20;
const PHASE_MAX_MS = 300_000;

/** They stand for a dependency that all children share. An event from the parent could expire on a slow computer. */
const listeners = new Set<(event: { readonly type: string }) => void>();
const counts = { up: 0, exited: 0 };

const dependency = fromCallback(({ sendBack }) => {
  listeners.add(sendBack);
  return () => listeners.delete(sendBack);
});

function crash(): never {
  throw new Error("the benchmark crashes it");
}

const child = setup({ actors: { dependency } }).createMachine({
  invoke: { src: "dependency" },
  initial: "running",
  states: { running: { on: { crash: { actions: crash }, finish: "done", wake: {} } }, done: { type: "final" } },
});

const parent = setup({ types: { events: {} as Open | NodeChildEvent }, actors: { nodeChildren } }).createMachine({
  context: { ids: [] as readonly string[] },
  invoke: { src: "nodeChildren" },
  on: {
    open: { actions: assign({ ids: ({ event }) => event.ids }) },
    "node.child": {
      actions: enqueueActions(({ event, enqueue }) => {
        if (event.status === "up") enqueue(() => void counts.up++);
        if (event.status === "down") enqueue(sendToNode(event.id, { type: "wake" }));
      }),
    },
  },
});

const PARENT_OPTIONS = { logger: "silent", machine: parent, supervision: { template: { machine: child } } } as const;

/** Does `act`, and waits until it has raised this count by the number of children. */
async function untilCounted(name: keyof typeof counts, children: number, act: () => unknown): Promise<void> {
  const untilMs = performance.now() + PHASE_MAX_MS;
  counts[name] = 0;
  await act();
  while (counts[name] < children) {
    if (performance.now() > untilMs) throw new Error(`only ${counts[name]} of ${children} children are ${name}`);
    await sleep(POLL_MS);
  }
}

function tellAll(type: string): void {
  for (const listener of Array.from(listeners)) listener({ type });
}

async function measureStartAndCrash(children: number, start: (ids: string[]) => unknown): Promise<readonly Reading[]> {
  const ids = Array.from({ length: children }, (_, index) => `c${index}`);
  return [
    await cpuOfEach("start", children, () => untilCounted("up", children, () => start(ids))),
    await cpuOfEach("crash and restart", children, () => untilCounted("up", children, () => tellAll("crash"))),
  ];
}

async function measureListed(children: number): Promise<readonly Reading[]> {
  await using root = createNode({
    ...PARENT_OPTIONS,
    path: "root",
    transport: memoryTransport(),
    machineOptions: { children: ({ context }) => context.ids.map((id: string) => ({ id })) },
  });
  root.on("child.exited", () => void counts.exited++);
  await root.start();
  await root.until("SYNCHRONIZED");
  const readings = await measureStartAndCrash(children, (ids) => machineAt(root, "root").send({ type: "open", ids }));
  const finish = (): Promise<void> => untilCounted("exited", children, () => tellAll("finish"));
  return [...readings, await cpuOfEach("finish", children, finish)];
}

async function measureAdded(children: number, transport: Transport): Promise<readonly Reading[]> {
  const middle: Node = createNode({ ...PARENT_OPTIONS, path: "root.middle", transport });
  const spec = { id: "middle", start: () => middle };
  await using root = createNode({ path: "root", transport, logger: "silent", children: [spec] });
  await root.start();
  await root.until("SYNCHRONIZED");
  const startAll = (ids: readonly string[]): Promise<unknown> =>
    Promise.all(ids.map((id) => middle.startChild({ id })));
  return [...(await measureStartAndCrash(children, startAll)), await cpuOfEach("stop", children, () => root.stop())];
}

const { children, servers } = programInput() as MassInput;
const transport = servers === null ? null : await connectNats({ servers, tree: `mass${children}` });
const measure = (count: number): Promise<readonly Reading[]> =>
  transport === null ? measureListed(count) : measureAdded(count, transport);
if (children > WARM_UP_CHILDREN) await measure(WARM_UP_CHILDREN);
reportToParent(await measure(children));
