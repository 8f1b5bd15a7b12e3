/**
 * The simulated processes of one run, on one build. The simulator is always this checkout's, so only the library differs.
 *
 * A run's _timing_ is the seed of everything that a program leaves to chance: arrivals, jitter and ids.
 */
import { type Here, SimulatedWorld } from "fractal-tree/testing";
import type { Node } from "../../../src/index.js";
import type { Release } from "../../compat/entry-points.js";
import type { Library } from "./builds.js";
import { SlowStorage } from "./slow-storage.js";

export type OptionsOfNode = Omit<Parameters<Release["createNode"]>[0], "transport">;

export interface ProcessOptions {
  readonly node: (here: Here) => OptionsOfNode;
  /** What the process does after each start. */
  readonly main?: (node: Node, here: Here) => Promise<unknown>;
}

/** How soon a process manager starts a process again that has ended or failed to start. */
const RESTART_MS = 1_000;
const START_MS = 8_000;

export class Deployment {
  readonly api: Library;
  readonly world: SimulatedWorld;
  readonly storage: SlowStorage;
  /** Whether a process whose node has ended is started again. */
  restartsProcesses = true;
  readonly #retired = new Set<string>();

  constructor(api: Library, timing: number) {
    this.api = api;
    this.world = new SimulatedWorld({ seed: timing });
    this.storage = new SlowStorage(api.memoryLog({ clock: this.world.clock }));
  }

  /** Creates a node in a simulated process. It has local sessions, as it would on NATS. */
  createNode(here: Here, options: OptionsOfNode): Node {
    this.api.markAsOwn?.(here.transport);
    return this.api.createNode({ ...here, logger: "silent", ...options });
  }

  add(name: string, options: ProcessOptions): void {
    this.world.process(name, (here) => {
      const node = this.createNode(here, options.node(here));
      const restartSoon = (): void => void here.clock.setTimeout(() => this.restart(name), RESTART_MS);
      void node.ended.then(restartSoon);
      here.clock.defer(() => void options.main?.(node, here).catch(restartSoon));
      return node;
    });
  }

  /** Adds the root `shop`, which hosts the services on the storage. */
  addRoot(services: Parameters<Release["hosting"]>[1] = {}): void {
    this.add("root", {
      node: ({ clock }) => ({ path: "shop", ...this.api.hosting(this.storage.logOf(clock), services) }),
    });
  }

  restart(name: string): void {
    if (this.restartsProcesses && !this.#retired.has(name)) this.world.restart(name);
  }

  /** Lets a process run on, but never starts it again. */
  retire(name: string): void {
    this.#retired.add(name);
  }

  /** Lets the processes start. The time varies, so that the load does not always meet the same heartbeats. */
  start(): Promise<void> {
    return this.world.run(START_MS * (1 + this.world.random() / 4));
  }

  /** Lets time pass until the promises have settled, or for `withinMs`. Returns the values of the fulfilled ones. */
  async settle<Value>(promises: readonly Promise<Value>[], withinMs: number): Promise<Value[]> {
    const values: Value[] = [];
    let isSettled = false;
    const collected = promises.map(async (promise) => void values.push(await promise));
    void Promise.allSettled(collected).then(() => (isSettled = true));
    await this.world.until(() => isSettled, { withinMs });
    return [...values];
  }
}
