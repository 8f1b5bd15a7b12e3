/** An application on a simulated network, whose replicas have the paths that a test gives them. */
import { memoryActors } from "../../../src/actors/state/memory.js";
import { Closers } from "../../../src/app/closers.js";
import { resolveAppOptions } from "../../../src/app/options/options.js";
import { Replica } from "../../../src/app/replica/replica.js";
import { createNode, type Node, type StartContext } from "../../../src/index.js";
import { SimulatedWorld } from "../../../src/testing/index.js";
import { simulatedLog } from "../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../log/simulation/simulated-server.js";
import { logbook } from "../../tree/node/kit.js";

interface ReplicaOptions {
  readonly actors?: readonly object[];
  readonly children?: readonly object[];
  readonly node?: object;
}

/** A child that is a node with its own options. */
export function nodeChild(id: string, options: object) {
  const start = ({ path, transport, clock, random }: StartContext): Node =>
    createNode({ path, transport, clock, random, ...options });
  return { id, start };
}

export class Shop {
  readonly world = new SimulatedWorld({ seed: 1 });
  /** Set once the first replica has started. As everybody's ancestor, it passes every rule. */
  root!: Node;
  /** The messages that were logged as warnings. */
  readonly warnings: string[] = [];
  readonly #log = logbook();
  readonly #logger = {
    ...this.#log.logger,
    warn: (fields: object, message: string): void => {
      this.warnings.push(message);
      this.#log.logger.warn(fields, message);
    },
  };
  readonly #server = new SimulatedServer(this.world.clock, this.world.random, { added: () => {}, cut: () => {} });
  readonly #actors = memoryActors({ shards: 1 });
  readonly #rootOptions: object;

  constructor(rootOptions: object = {}) {
    this.#rootOptions = rootOptions;
    this.#server.isCalm = true;
  }

  logged(event: string) {
    return this.#log.lines.filter((line) => line["event"] === event);
  }

  /** The options of a node or client in a process of its own. */
  process(name: string) {
    const { clock, transport, random } = this.world.network.host(name);
    return { clock, transport, random, logger: this.#logger };
  }

  /** Only the first replica can be the root. */
  async replica(id: string, { node, ...hosted }: ReplicaOptions = {}): Promise<Replica> {
    const host = this.world.network.host(id);
    const { clock, transport, random } = host;
    const root = { random, ...this.#rootOptions, extend: (made: Node) => void (this.root = made) };
    const given = { name: "shop", storage: "postgres://simulated/shop", logger: this.#logger, ...hosted };
    const parts = { node: { random, ...node }, root };
    const options = resolveAppOptions({ ...given, canBeRoot: this.root === undefined, parts } as never);
    const log = simulatedLog(this.#server, host, { cutUntilMs: 0 });
    const storage = { transport, log, actors: this.#actors, workflows: undefined };
    const app = new Replica({ ...options, path: `shop.replicas.${id}`, clock }, storage, new Closers(clock, () => {}));
    await this.settle(app.start(new AbortController().signal));
    return app;
  }

  /** Starts a child of the root in a process of its own. */
  async node(id: string, options: object = {}): Promise<Node> {
    const node = createNode({ path: `shop.${id}`, ...this.process(id), ...options });
    await this.settle(node.start().then(() => node.until("SYNCHRONIZED")));
    // An autonomous node is ready before it has met its parent.
    await this.world.run(100);
    return node;
  }

  async settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    if (!(await this.world.until(() => isSettled, { withinMs: 60_000 }))) throw new Error("not settled in a minute");
    return promise;
  }
}
