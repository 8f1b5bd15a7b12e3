/** The fixed work on which two builds are compared. It may use only what the previous release also has. */
import type { Node, NodeOptions } from "fractal-tree";
import type { App, AppOptions } from "fractal-tree/app";
import type { AnyStateMachine } from "xstate";
import { PATIENCE_MS } from "../app/remote.js";
import { CHAIN, TUNED_WORKER } from "../app/throughput.js";
import { PAYLOAD } from "../harness/payload.js";
import { load } from "./modules.js";

export interface ProcessSettings {
  readonly workload: string;
  /** The folder of the build. */
  readonly folder: string;
  readonly serverUrl: string;
  /** The name of the tree or application, and of its schema. */
  readonly name: string;
  /** The first replica of an application becomes its root. */
  readonly isFirst: boolean;
}

/** Does one process's share of a slice that has `operations` in all. */
type RunSlice = (operations: number) => Promise<void>;

export interface Workload {
  readonly name: string;
  readonly measures: "CPU" | "latency" | "rate";
  readonly server: "NATS" | "PostgreSQL" | "none";
  readonly processes: 1 | 2;
  readonly slices: number;
  /** The operations of one slice. */
  readonly operations: number;
  /** Runs in each process. */
  open(settings: ProcessSettings): Promise<RunSlice>;
}

const NODES = { server: "NATS", processes: 2 } as const;
const THREAD = { server: "none", processes: 1 } as const;
const REPLICAS = { server: "PostgreSQL", processes: 2 } as const;

export const WORKLOADS: readonly Workload[] = [
  { name: "calls-1", measures: "CPU", ...NODES, slices: 60, operations: 100, open: (each) => openCalls(each, 1) },
  { name: "calls-128", measures: "CPU", ...NODES, slices: 60, operations: 1_280, open: (each) => openCalls(each, 128) },
  { name: "asks-1", measures: "CPU", ...NODES, slices: 40, operations: 100, open: (each) => openAsks(each, 1) },
  { name: "asks-128", measures: "CPU", ...NODES, slices: 40, operations: 640, open: (each) => openAsks(each, 128) },
  { name: "thread-asks", measures: "CPU", ...THREAD, slices: 60, operations: 500, open: openThreadAsks },
  { name: "machine-asks", measures: "CPU", ...THREAD, slices: 60, operations: 500, open: openMachineAsks },
  { name: "tasks", measures: "CPU", ...REPLICAS, slices: 20, operations: 1_000, open: openTasks },
  // With two replicas, the batches of events differ too much from run to run.
  { name: "events", measures: "CPU", ...REPLICAS, processes: 1, slices: 25, operations: 400, open: openEvents },
  { name: "steps", measures: "CPU", ...REPLICAS, slices: 12, operations: 800, open: openSteps },
  { name: "task-latency", measures: "latency", ...REPLICAS, slices: 20, operations: 10, open: openSingleTasks },
  { name: "task-rate", measures: "rate", ...REPLICAS, slices: 10, operations: 2_000, open: openTasks },
];

const ACTORS = 100;
const RUNS_IN_FLIGHT = 50;
/** Long enough that no process on the crowded core is taken for dead. */
const FAILOVER_MS = 60_000;

async function onlyServe(): Promise<void> {}

async function openCalls(settings: ProcessSettings, inFlight: number): Promise<RunSlice> {
  const node = await openNode(settings, { commands: { echo: (input) => input } });
  if (settings.isFirst) return onlyServe;
  return (operations) => repeat(operations, inFlight, () => node.command("worker", "echo", PAYLOAD));
}

async function openAsks(settings: ProcessSettings, inFlight: number): Promise<RunSlice> {
  const { machineAt } = await load(settings.folder, "fractal-tree");
  const machine = await echoMachine(settings);
  const node = await openNode(settings, { machine });
  if (settings.isFirst) return onlyServe;
  const worker = machineAt(node, `${settings.name}.worker`);
  return (operations) => repeat(operations, inFlight, () => worker.ask({ type: "echo", input: PAYLOAD }));
}

/** Plain code asks a supervised machine in the same thread, one ask at a time. */
async function openThreadAsks(settings: ProcessSettings): Promise<RunSlice> {
  const { machineAt } = await load(settings.folder, "fractal-tree");
  const node = await openThread(settings, [{ id: "worker", machine: await echoMachine(settings) }]);
  const worker = machineAt(node, `${settings.name}.worker`);
  return (operations) => repeat(operations, 1, () => worker.ask({ type: "echo", input: PAYLOAD }));
}

/** A supervised machine asks its sibling in the same thread, one ask at a time. */
async function openMachineAsks(settings: ProcessSettings): Promise<RunSlice> {
  const { ask, machineAt } = await load(settings.folder, "fractal-tree");
  const { assign, createMachine } = await load(settings.folder, "xstate");
  const machine = createMachine({
    types: {} as { context: { left: number }; events: { type: "run"; count: number } },
    context: { left: 0 },
    initial: "idle",
    states: {
      idle: { on: { run: { target: "asking", actions: assign({ left: ({ event }) => event.count }) } } },
      asking: {
        entry: assign({ left: ({ context }) => context.left - 1 }),
        invoke: {
          src: ask(`${settings.name}.worker`),
          input: { event: { type: "echo", input: PAYLOAD } },
          onDone: [{ guard: ({ context }) => context.left > 0, target: "asking", reenter: true }, { target: "idle" }],
        },
      },
    },
  });
  const children = [
    { id: "worker", machine: await echoMachine(settings) },
    { id: "asker", machine },
  ];
  const asker = machineAt(await openThread(settings, children), `${settings.name}.asker`);
  return async (count) => {
    await asker.send({ type: "run", count });
    await asker.until("idle", { timeoutMs: PATIENCE_MS });
  };
}

async function echoMachine({ folder }: ProcessSettings): Promise<AnyStateMachine> {
  const { reply } = await load(folder, "fractal-tree");
  const { createMachine } = await load(folder, "xstate");
  const machine = createMachine({
    types: {} as { events: { type: "echo"; input: unknown; replyTo: string } },
    on: {
      echo: {
        actions: reply(
          ({ event }) => event.replyTo,
          ({ event }) => event.input,
        ),
      },
    },
  });
  return machine;
}

async function openThread(
  { folder, name }: ProcessSettings,
  children: readonly { readonly id: string; readonly machine: AnyStateMachine }[],
): Promise<Node> {
  const { createNode, memoryTransport } = await load(folder, "fractal-tree");
  const node = createNode({ path: name, transport: memoryTransport(), children });
  await node.start();
  await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return node;
}

/** The first process runs the child `worker` with these options, and the second one runs its parent. */
async function openNode(
  { folder, serverUrl, name, isFirst }: ProcessSettings,
  worker: Pick<NodeOptions, "commands"> | { readonly machine: AnyStateMachine },
): Promise<Node> {
  const { createNode } = await load(folder, "fractal-tree");
  const { connectNats } = await load(folder, "fractal-tree/nats");
  const transport = await connectNats({ servers: serverUrl, tree: name });
  const node = isFirst
    ? createNode({ path: `${name}.worker`, transport, ...worker })
    : createNode({ path: name, transport, children: [{ id: "worker" }] });
  await node.start();
  if (!isFirst) await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return node;
}

async function openTasks(settings: ProcessSettings): Promise<RunSlice> {
  const app = await openApp(settings, { tasks: { job: () => {} }, parts: { tasks: TUNED_WORKER } });
  return async (operations) => {
    const length = Math.ceil(operations / REPLICAS.processes);
    const tasks = await Promise.all(Array.from({ length }, (_, n) => app.tasks.create({ type: "job", input: { n } })));
    await Promise.all(tasks.map((task) => task.result));
  };
}

/** The root has no handler, so every task takes the same path. */
async function openSingleTasks(settings: ProcessSettings): Promise<RunSlice> {
  if (settings.isFirst) {
    await openApp(settings, {});
    return onlyServe;
  }
  const app = await openApp(settings, { tasks: { job: () => {} } });
  return (operations) => repeat(operations, 1, async () => (await app.tasks.create({ type: "job" })).result);
}

async function openEvents(settings: ProcessSettings): Promise<RunSlice> {
  const { actorKind } = await load(settings.folder, "fractal-tree/app");
  const { assign, createMachine } = await load(settings.folder, "xstate");
  const machine = createMachine({
    context: { count: 0 },
    on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
  });
  const kind = actorKind("counter", machine);
  const counters = (await openApp(settings, { actors: [kind] })).actors.of(kind);
  await Promise.all(Array.from({ length: ACTORS }, (_, lane) => counters.create(`counter-${lane}`)));
  return (operations) => repeat(operations, ACTORS, (lane) => counters.send(`counter-${lane}`, { type: "add" }));
}

async function openSteps(settings: ProcessSettings): Promise<RunSlice> {
  const { sequential } = await load(settings.folder, "fractal-tree/workflows");
  const definitions = [{ name: "chain", steps: sequential(...CHAIN) }];
  const executors = Object.fromEntries(CHAIN.map((step) => [step, () => 1]));
  const app = await openApp(settings, { workflows: { definitions, executors } });
  return (operations) =>
    repeat(operations / REPLICAS.processes / CHAIN.length, RUNS_IN_FLIGHT, () => app.workflows.run("chain"));
}

async function openApp(
  { folder, serverUrl, name }: ProcessSettings,
  options: Pick<AppOptions, "actors" | "parts" | "tasks" | "workflows">,
): Promise<App> {
  const { startApp } = await load(folder, "fractal-tree/app");
  return await startApp({
    name,
    schema: name,
    storage: serverUrl,
    failoverMs: FAILOVER_MS,
    logger: { debug: () => {}, info: () => {}, warn: () => {}, error: (_, message) => console.error(message) },
    ...options,
  });
}

async function repeat(count: number, inFlight: number, operation: (lane: number) => Promise<unknown>): Promise<void> {
  let started = 0;
  async function runLane(lane: number): Promise<void> {
    while (started < count) {
      started += 1;
      await operation(lane);
    }
  }
  await Promise.all(Array.from({ length: inFlight }, (_, lane) => runLane(lane)));
}
