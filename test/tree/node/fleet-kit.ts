/** Nodes in simulated processes that can be cut off from each other. */
import { createNode, type Node } from "../../../src/index.js";
import { SimulatedWorld } from "../../../src/testing/index.js";

export type Options = Partial<Parameters<typeof createNode>[0]>;

export class Fleet {
  readonly world = new SimulatedWorld({ seed: 1 });
  /** The paths of the supervised children that were started, in order. */
  readonly starts: string[] = [];
  readonly #hosts = new Map<Node, ReturnType<SimulatedWorld["host"]>>();
  readonly #sentBytes = new Map<string, number>();

  /** Starts a node in a new process, whose wall clock is ahead by `skewMs`. */
  node(path: string, options: Options = {}, { skewMs = 0 } = {}): Node {
    const name = `process ${this.#hosts.size}`;
    const node = this.world.process(name, ({ transport, clock, random }) => {
      const publish = transport.publish.bind(transport);
      transport.publish = (subject, payload, rest) => {
        this.#sentBytes.set(path, (this.#sentBytes.get(path) ?? 0) + payload.length);
        publish(subject, payload, rest);
      };
      const skewed = { ...clock, wallNow: () => clock.wallNow() + skewMs };
      return createNode({ path, transport, clock: skewed, random, logger: "silent", ...options });
    });
    this.#hosts.set(node, this.world.host(name));
    return node;
  }

  /** Declares a supervised child, which answers `ping`. */
  child(id: string, options: Options = {}) {
    const start = this.world.starter((here, { path }) => {
      this.starts.push(path);
      return createNode({ path, ...here, logger: "silent", commands: { ping: () => "pong" }, ...options });
    });
    return { id, start };
  }

  host(node: Node) {
    return this.#hosts.get(node) ?? this.world.host(node.path);
  }

  cut(some: readonly Node[], others: readonly Node[]): void {
    const names = (nodes: readonly Node[]) => nodes.map((node) => this.host(node).name);
    this.world.network.partition(names(some), names(others));
  }

  /** Repairs the network, and lets the nodes find each other. */
  async heal(): Promise<void> {
    this.world.heal();
    await this.run(40_000);
  }

  run(ms = 5_000): Promise<void> {
    return this.world.run(ms);
  }

  async settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const note = () => void (isSettled = true);
    promise.then(note, note);
    if (!(await this.world.until(() => isSettled, { withinMs: 60_000 }))) throw new Error("the promise did not settle");
    return promise;
  }

  /** The bytes that a node publishes during `act`. */
  async bytesOf({ path }: Node, act: () => Promise<unknown>): Promise<number> {
    this.#sentBytes.set(path, 0);
    await act();
    return this.#sentBytes.get(path) ?? 0;
  }
}

export function documentsOf(node: Node): unknown[] {
  const documents: unknown[] = [];
  node.on("sync.received", ({ document }) => void documents.push(document));
  return documents;
}

export function reportsAt(node: Node): unknown[] {
  const reports: unknown[] = [];
  node.on("child.reported", ({ data }) => void reports.push(data));
  return reports;
}
