/**
 * A lobby or one of its workers, written as the guide on machines teaches: without a listener on a node. The lobby's context
 * has each piece of news, and the process id of each worker that is up.
 */
import {
  childProcess,
  createNode,
  type NodeChildEvent,
  nodeChildren,
  type NodeOptions,
  runChild,
  sendToNode,
} from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { assign, createMachine, enqueueActions, sendParent, setup } from "xstate";

export interface LobbySettings {
  readonly servers: string;
  /** `lobby`, or the path of a worker. */
  readonly path: string;
  /** Whether the lobby starts the workers' processes. */
  readonly isSupervised: boolean;
  readonly options: Omit<NodeOptions, "path" | "transport">;
}

export interface LobbyContext {
  readonly pids: Readonly<Record<string, number>>;
  /** Such as `one up 4242`, `one down` and `one answered 4242`. */
  readonly news: readonly string[];
}

type LobbyEvent = NodeChildEvent<number> | { type: "callRoll" } | { type: "answered"; id: string; pid: number };

const lobby = setup({
  types: { context: {} as LobbyContext, events: {} as LobbyEvent },
  actors: { nodeChildren },
}).createMachine({
  context: { pids: {}, news: [] },
  invoke: { src: "nodeChildren" },
  on: {
    "node.child": {
      actions: assign(({ context, event: { id, status, reported } }) => {
        const { [id]: _, ...others } = context.pids;
        if (status !== "up") return { pids: others, news: [...context.news, `${id} ${status}`] };
        return { pids: { ...others, [id]: Number(reported) }, news: [...context.news, `${id} up ${reported}`] };
      }),
    },
    callRoll: {
      actions: enqueueActions(({ context, enqueue }) => {
        for (const id of Object.keys(context.pids)) enqueue(sendToNode(id, { type: "ask", id }));
      }),
    },
    answered: {
      actions: assign({ news: ({ context, event }) => [...context.news, `${event.id} answered ${event.pid}`] }),
    },
  },
});

const worker = {
  machine: createMachine({
    types: { events: {} as { type: "ask"; id: string } },
    on: { ask: { actions: sendParent(({ event }) => ({ type: "answered", id: event.id, pid: process.pid })) } },
  }),
  machineOptions: { reported: () => process.pid },
};

const { servers, path, isSupervised, options } = JSON.parse(process.env["LOBBY"] ?? "") as LobbySettings;
const transport = await connectNats({ servers, tree: "test" });

function workerSpec(id: string): NonNullable<NodeOptions["children"]>[number] {
  if (!isSupervised) return { id, remote: true };
  const env = { LOBBY: JSON.stringify({ servers, path: `lobby.${id}`, isSupervised, options }) };
  return { id, start: childProcess(new URL(import.meta.url), { env }), startTimeoutMs: 60_000 };
}

if (path !== "lobby" && isSupervised) {
  await runChild(() => createNode({ ...options, path, transport, ...worker }));
} else {
  // The test run was aborted.
  process.once("disconnect", () => process.exit());
  const role = path === "lobby" ? { machine: lobby, children: ["one", "two"].map(workerSpec) } : worker;
  const node = createNode({ ...options, path, transport, ...role });
  await node.start();
  await node.ended;
}
await transport.close();
