/** The sender of a part in `traffic.ts`, with its receivers unless they are remote; or the remote receiver. */
import type { ChildSpec, MachineChildSpec } from "fractal-tree";
import type { AnyActorRef, AnyStateMachine } from "xstate";
import { serveParent } from "../app/remote.js";
import { load } from "../builds/modules.js";
import { programInput } from "../harness/child-process.js";
import type { Messaging } from "./machines.js";
import { type Measurable, measurable, type ProcessSettings } from "./measurable.js";
import { receiverMachine, SENDER, source } from "./traffic-machines.js";
import type { Traffic } from "./traffic.js";

export interface Sender extends Measurable {
  send(): Promise<void>;
}

interface Implementation {
  readonly send: Messaging["send"];
  startSender(machine: AnyStateMachine, receiver: AnyStateMachine): Promise<void>;
  startRemote(path: string, receiver: AnyStateMachine): Promise<void>;
}

const { name, folder, isPlain, servers, traffic } = programInput() as ProcessSettings & { readonly traffic: Traffic };
const { isRemote, receivers, depth } = traffic;
const xstate = await load(folder, "xstate");
const ids = Array.from({ length: receivers }, (_, index) => `r${index}`);
const targets = ids.map((id) => SENDER + `.${id}`.repeat(depth));

async function supervised(): Promise<Implementation> {
  const { createNode, sendToNode } = await load(folder, "fractal-tree");
  const { connectNats } = await load(folder, "fractal-tree/nats");
  const common = { transport: await connectNats({ servers, tree: "bench" }), logger: "error" } as const;

  function branch(id: string, machine: AnyStateMachine, levels: number): ChildSpec | MachineChildSpec {
    if (levels === 1) return { id, machine };
    const children = [branch(id, machine, levels - 1)];
    return { id, start: ({ path, transport }) => createNode({ ...common, path, transport, children }) };
  }

  return {
    send: sendToNode,
    async startSender(machine, receiver) {
      const children = ids.map((id): ChildSpec | MachineChildSpec =>
        isRemote ? { id, remote: true } : branch(id, receiver, depth),
      );
      const node = createNode({ ...common, path: SENDER, machine, children });
      await node.start();
      if (!isRemote) await node.until("SYNCHRONIZED");
    },
    async startRemote(path, machine) {
      const node = createNode({ ...common, path, machine });
      await node.start();
      await node.until("SYNCHRONIZED");
    },
  };
}

/** Within a process, the twin hands an event straight to its actor. */
async function plain(): Promise<Implementation> {
  const { connect } = await import("@nats-io/transport-node");
  const nats = await connect({ servers });
  const actors = new Map<string, AnyActorRef>();

  async function run(path: string, machine: AnyStateMachine): Promise<void> {
    const actor = xstate.createActor(machine).start();
    actors.set(path, actor);
    if (!isRemote) return;
    nats.subscribe(path, { callback: (_error, message) => actor.send(message.json()) });
    await nats.flush();
  }

  return {
    send: (address, event) =>
      isRemote
        ? (args) => nats.publish(address(args), JSON.stringify(event(args)))
        : (args) => actors.get(address(args))?.send(event(args)),
    async startSender(machine, receiver) {
      await run(SENDER, machine);
      if (!isRemote) for (const path of targets) await run(path, receiver);
    },
    startRemote: run,
  };
}

const implementation = await (isPlain ? plain() : supervised());
const receiver = receiverMachine(xstate, implementation.send);
if (name === "sender") {
  const { machine, send } = source(xstate, implementation.send, targets, traffic);
  await implementation.startSender(machine, receiver);
  serveParent({ ...measurable(name), send } satisfies Sender);
} else {
  for (const path of targets) await implementation.startRemote(path, receiver);
  serveParent(measurable(name));
}
