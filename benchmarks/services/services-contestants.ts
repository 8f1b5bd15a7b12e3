/** The processes of the benchmark `services`: what each of them is, and the calls that it can make. */
import { connect, type Msg } from "@nats-io/transport-node";
import { type Commands, contract, createNode, memoryTransport, type Node, operation } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { pack, unpack } from "msgpackr";
import { AsyncLocalStorage } from "node:async_hooks";
import type { Call } from "../commands/commands-load.js";
import { PAYLOAD } from "../harness/payload.js";
import { createBroker } from "../peers/moleculer.js";
import { PATIENCE_MS } from "../../test/support/patience.js";

/** The calls that a process makes, by name. */
export type Calls = Readonly<Record<string, Call>>;

const echoes = contract("echoes", 1, { echo: operation<unknown, unknown>() });
const echo = (input: unknown): unknown => input;

/** As user code does that has nothing to do with a node. */
async function awaits(): Promise<void> {
  for (let count = 0; count < 100; count++) await Promise.resolve();
}

async function started(node: Node): Promise<Node> {
  await node.start();
  await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  return node;
}

async function worker(servers: string): Promise<Calls> {
  const transport = await connectNats({ servers, tree: "bench" });
  const node = createNode({ path: "bench.worker", transport, commands: { echo } });
  node.serve(echoes, { echo });
  await started(node);
  return {};
}

async function parent(servers: string): Promise<Calls> {
  const transport = await connectNats({ servers, tree: "bench" });
  const node = await started(createNode({ path: "bench", transport, children: [{ id: "worker" }] }));
  return {
    command: () => node.command("worker", "echo", PAYLOAD),
    contract: () => node.command("worker", echoes.echo, PAYLOAD),
  };
}

async function sibling(servers: string): Promise<Calls> {
  const transport = await connectNats({ servers, tree: "bench" });
  const node = await started(createNode({ path: "bench.caller", transport }));
  return { call: () => node.call("bench.worker", "echo", PAYLOAD) };
}

/** Parent and child in one process. */
async function alone(commands: Commands): Promise<Calls> {
  const transport = memoryTransport();
  await createNode({ path: "bench.worker", transport, commands }).start();
  const node = await started(createNode({ path: "bench", transport, children: [{ id: "worker" }] }));
  return {
    command: () => node.command("worker", "echo", PAYLOAD),
    function: async () => unpack(pack(echo(unpack(pack(PAYLOAD))))),
    awaits,
  };
}

/** The same where each handler runs in a store that holds its context: from the first on, Node 20 looks after each promise. */
function stored(): Promise<Calls> {
  const storage = new AsyncLocalStorage<unknown>();
  return alone({ echo: (input: unknown, context) => storage.run(context, echo, input) });
}

async function answering(servers: string): Promise<Calls> {
  const connection = await connect({ servers });
  connection.subscribe("echo", { callback: (_, message) => void message.respond(pack(unpack(message.data))) });
  await connection.flush();
  return {};
}

/** Passes requests on as they are. */
async function relaying(servers: string): Promise<Calls> {
  const connection = await connect({ servers, noAsyncTraces: true });
  const pass = async (message: Msg): Promise<void> => {
    message.respond((await connection.request("echo", message.data, { timeout: PATIENCE_MS })).data);
  };
  connection.subscribe("relay", { callback: (_, message) => void pass(message) });
  await connection.flush();
  return {};
}

async function requesting(servers: string): Promise<Calls> {
  const connection = await connect({ servers, noAsyncTraces: true });
  return {
    request: async () => unpack((await connection.request("relay", pack(PAYLOAD), { timeout: PATIENCE_MS })).data),
  };
}

const SERVICE = { name: "worker", actions: { echo: ({ params }: { params: unknown }) => params } };

/** Moleculer; without servers for itself. */
async function peer(servers: string | null, id: string, serves: boolean): Promise<Calls> {
  const broker = createBroker(servers, id);
  if (serves) broker.createService(SERVICE);
  await broker.start();
  await broker.waitForServices("worker");
  return { peer: () => broker.call("worker.echo", PAYLOAD) };
}

/** By role. */
export const PROCESSES = {
  worker,
  parent,
  sibling,
  alone: () => alone({ echo }),
  stored,
  answering,
  relaying,
  requesting,
  peerWorker: (servers: string) => peer(servers, "worker", true),
  peerCaller: (servers: string) => peer(servers, "caller", false),
  peerAlone: () => peer(null, "alone", true),
} satisfies Readonly<Record<string, (servers: string) => Promise<Calls>>>;

export type Role = keyof typeof PROCESSES;
