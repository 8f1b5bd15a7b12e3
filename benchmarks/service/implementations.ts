/** The service on a build of fractal-tree, and its twin on plain XState and nats.js, which supervises nothing. */
import type { AnyStateMachine, AnyEventObject } from "xstate";
import { load } from "../builds/modules.js";
import type { Acceptor, Clients, Connection } from "./clients.js";
import { connectionMachine, groupMachine, type Messaging } from "./machines.js";

/** A process calls one of these methods. */
export interface Implementation {
  startRoot(groups: readonly string[]): Promise<void>;
  startWorker(clients: Clients): Promise<Acceptor>;
}

export async function supervised(folder: string, servers: string): Promise<Implementation> {
  const xstate = await load(folder, "xstate");
  const { createNode, memberPath, nodeOf, pool, sendToNode } = await load(folder, "fractal-tree");
  const { connectNats } = await load(folder, "fractal-tree/nats");
  const transport = await connectNats({ servers, tree: "bench" });
  const messaging: Messaging = { send: sendToNode, addressOf: (_id, system) => nodeOf(system).path };

  async function startRoot(groups: readonly string[]): Promise<void> {
    const machine = groupMachine(xstate, messaging);
    const children = [...groups.map((id) => ({ id, machine })), pool("workers")];
    await createNode({ path: "app", transport, logger: "error", children }).start();
  }

  async function startWorker(clients: Clients): Promise<Acceptor> {
    let send: (event: AnyEventObject) => void;
    const listener = xstate.fromCallback(({ sendBack }) => {
      send = sendBack;
    });
    const machine = xstate.createMachine({
      context: { open: [] as Connection[] },
      invoke: { src: listener },
      on: {
        open: { actions: xstate.assign({ open: ({ context, event }) => [...context.open, event.connection] }) },
        close: {
          actions: xstate.assign({ open: ({ context, event }) => context.open.filter(({ id }) => id !== event.id) }),
        },
      },
    });
    const node = createNode({
      path: memberPath("app.workers"),
      transport,
      logger: "error",
      machine,
      machineOptions: { children: ({ context }) => context.open.map((args: Connection) => ({ id: args.id, args })) },
      supervision: { template: { machine: connectionMachine(xstate, messaging, clients) } },
    });
    await node.start();
    await node.until("SYNCHRONIZED");
    return { open: (connection) => send({ type: "open", connection }), close: (id) => send({ type: "close", id }) };
  }

  return { startRoot, startWorker };
}

export async function plain(folder: string, servers: string): Promise<Implementation> {
  const xstate = await load(folder, "xstate");
  const { connect } = await import("@nats-io/transport-node");
  const nats = await connect({ servers });
  const subjectOf = (id: string): string => `connection.${id}`;
  const messaging: Messaging = {
    send: (address, event) => (args) => nats.publish(address(args), JSON.stringify(event(args))),
    addressOf: subjectOf,
  };

  /** Returns a function that stops the machine. */
  function run(subject: string, machine: AnyStateMachine, input?: Connection): () => void {
    const actor = xstate.createActor(machine, { input }).start();
    const subscription = nats.subscribe(subject, { callback: (_error, message) => actor.send(message.json()) });
    return () => {
      subscription.unsubscribe();
      actor.stop();
    };
  }

  async function startRoot(groups: readonly string[]): Promise<void> {
    const machine = groupMachine(xstate, messaging);
    for (const id of groups) run(`app.${id}`, machine);
    await nats.flush();
  }

  async function startWorker(clients: Clients): Promise<Acceptor> {
    const machine = connectionMachine(xstate, messaging, clients);
    const stops = new Map<string, () => void>();
    return {
      open: (connection) => stops.set(connection.id, run(subjectOf(connection.id), machine, connection)),
      close: (id) => {
        stops.get(id)?.();
        stops.delete(id);
      },
    };
  }

  return { startRoot, startWorker };
}
