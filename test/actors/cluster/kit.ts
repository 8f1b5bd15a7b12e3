/** A tree of simulated processes whose members host actors on one shared state. */
import { assign, setup } from "xstate";
import {
  type ActorHost,
  type ActorHostOptions,
  type ActorKind,
  actorKind,
  actors,
  type ActorState,
} from "../../../src/actors.js";
import { memoryActors } from "../../../src/actors/state/memory.js";
import { type Client, createClient, createNode, memoryLog, type Node, type NodeOptions } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { type NetworkFaults, SimulatedWorld } from "../../../src/testing/index.js";

export const SHARDS = 8;

/** Lists the numbers that it was sent. */
export const listMachine = setup({
  types: {
    context: {} as { seen: readonly number[] },
    events: {} as { type: "add"; n: number } | { type: "close" } | { type: "fail" },
  },
}).createMachine({
  context: { seen: [] },
  initial: "open",
  states: {
    open: {
      on: {
        add: { actions: assign({ seen: ({ context, event }) => [...context.seen, event.n] }) },
        fail: {
          actions: assign(() => {
            throw new Error("it was told to fail");
          }),
        },
        close: "closing",
      },
    },
    closing: { after: { 60_000: "closed" } },
    closed: { type: "final" },
  },
});

export const listKind = actorKind("list", listMachine);

export interface ClusterOptions {
  readonly seed?: number;
  readonly network?: NetworkFaults;
  /** @default true */
  readonly isHosting?: boolean;
  readonly root?: Partial<NodeOptions>;
  readonly state?: (world: SimulatedWorld) => ActorState;
}

export class Cluster {
  readonly world: SimulatedWorld;
  readonly state: ActorState;
  readonly hosts = new Map<string, ActorHost>();

  constructor({ seed = 1, network, isHosting = true, root, state }: ClusterOptions = {}) {
    this.world = new SimulatedWorld({ seed, ...(network && { network }) });
    this.state = state?.(this.world) ?? memoryActors({ shards: SHARDS });
    this.world.process("shop", (here) =>
      createNode({ path: "shop", ...here, ...root, ...(isHosting && hosting(memoryLog({ clock: here.clock }))) }),
    );
  }

  get root(): Node {
    return this.world.node("shop");
  }

  /** Lets time pass until the promise has settled. */
  async settle<Value>(promise: Promise<Value>, withinMs = 120_000): Promise<Value> {
    let isSettled = false;
    const note = (): void => void (isSettled = true);
    promise.then(note, note);
    if (!(await this.world.until(() => isSettled, { withinMs }))) throw new Error(`no result within ${withinMs} ms`);
    return await promise;
  }

  node(name: string, options: Partial<NodeOptions> = {}): Node {
    return this.world.process(name, (here) => createNode({ path: `shop.${name}`, ...here, ...options }));
  }

  /** Starts a node that hosts the kinds on the shared state. */
  async host(
    name: string,
    kinds: readonly ActorKind[] = [listKind],
    options: ActorHostOptions = { state: this.state },
  ): Promise<Node> {
    const node = this.node(name);
    await this.settle(node.until("SYNCHRONIZED"));
    this.hosts.set(name, await this.settle(actors(node).host(kinds, options)));
    return node;
  }

  client(name = "gateway"): Client {
    return this.world.client(name, (here) => createClient({ root: "shop", name, ...here }));
  }

  /** How many shards of their first kind these hosts have open. */
  shares(...names: readonly string[]): readonly number[] {
    return names.map((name) => this.hosts.get(name)?.status()[0]?.shards.length ?? 0);
  }
}

export function range(length: number): readonly number[] {
  return Array.from({ length }, (_, place) => place);
}
