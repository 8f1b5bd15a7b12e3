/** Runs one machine as a supervised machine, a live actor or a durable actor, behind one interface. */
import { type AnyActorLogic, type AnyEventObject, type AnyStateMachine, createMachine } from "xstate";
import { actorKind, liveKind, startApp } from "../../src/app.js";
import { createNode, machineAt, memoryTransport } from "../../src/index.js";

export const KINDS = ["supervised", "live", "durable"] as const;

export interface Running extends AsyncDisposable {
  /** Resolves after the step of the machine with this id. */
  send(id: string, event: AnyEventObject): Promise<unknown>;
}

const HIDDEN = { publicContext: () => ({}) };

/** Creates a machine without checking its types. */
export function machineOf(config: object, actors: Record<string, AnyActorLogic> = {}): AnyStateMachine {
  const machine: AnyStateMachine = createMachine({ ...config });
  return machine.provide({ actors });
}

/** Starts one machine for each id. */
export function runAs(kind: (typeof KINDS)[number], machine: AnyStateMachine, ids: string[]): Promise<Running> {
  return { supervised, live, durable }[kind](machine, ids);
}

async function supervised(machine: AnyStateMachine, ids: string[]): Promise<Running> {
  const children = ids.map((id) => ({ id, machine, machineOptions: HIDDEN }));
  const node = createNode({ path: "shop", transport: memoryTransport(), logger: "silent", children });
  await node.start();
  await node.until("SYNCHRONIZED");
  return {
    send: (id, event) => machineAt(node, `shop.${id}`).send(event),
    [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
  };
}

async function live(machine: AnyStateMachine, ids: string[]): Promise<Running> {
  const app = await startApp({ name: "shop", storage: "memory", logger: "silent" });
  const actors = app.live.of(liveKind("tested", machine, HIDDEN));
  const started = await Promise.all(ids.map((id) => actors.start(id)));
  return {
    send: async (id, event) => started[ids.indexOf(id)]?.send(event),
    [Symbol.asyncDispose]: () => app[Symbol.asyncDispose](),
  };
}

async function durable(machine: AnyStateMachine, ids: string[]): Promise<Running> {
  const kind = actorKind("tested", machine);
  const app = await startApp({ name: "shop", storage: "memory", logger: "silent", actors: [kind] });
  const actors = app.actors.of(kind);
  for (const id of ids) await actors.create(id);
  return { send: (id, event) => actors.send(id, event), [Symbol.asyncDispose]: () => app[Symbol.asyncDispose]() };
}
