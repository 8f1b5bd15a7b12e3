/**
 * A head office and its sites in virtual time, each of them one process that restarts on its disk.
 *
 * A site's process has the root of its own queue, a node in head office's tree, and the link between the two.
 */
import { createNode, type Logger, type Node, type NodeOptions } from "../../../src/index.js";
import type { HostingOptions } from "../../../src/root/hosting-options.js";
import { hosting, tasks, type Tasks } from "../../../src/services.js";
import { linkQueues, type LinkTasksOptions, type TaskLink } from "../../../src/tasks/links/link-queues.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { SimulatedNetwork } from "../../../src/testing/world/simulated-network.js";
import { Dice } from "../fleet/dice.js";
import { Disk } from "./disk.js";

export const OFFICE = "hq";
const SITE_ROOT = "shop";
const LEASE_MS = 4_000;
const EXIT_MS = 2_000;
const PATIENCE_MS = 120_000;

export interface Process {
  readonly host: SimulatedHost;
  /** The root of its queue. */
  readonly root: Node;
  readonly queue: Tasks;
  /** Its node in head office's tree. */
  readonly node: Node;
}

export interface PlaceOptions {
  readonly services?: HostingOptions;
  readonly logger?: Logger;
  readonly wallSkewMs?: number;
  /** Called for each new process, to register its workers. */
  readonly boot?: (process: Process, place: Place) => void;
}

export class Chain {
  readonly clock = new SimulatedClock();
  readonly dice: Dice;
  readonly network: SimulatedNetwork;
  processes = 0;

  constructor(seed = 1) {
    this.dice = new Dice(seed * 2);
    this.network = new SimulatedNetwork({ clock: this.clock, random: new Dice(seed * 2 + 1).random });
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimeout(resolve, ms));
  }

  /** Lets time pass until the work has ended, and returns its result. */
  async run<Value>(work: Promise<Value>): Promise<Value> {
    let hasEnded = false;
    const note = (): void => void (hasEnded = true);
    work.then(note, note);
    if (await this.clock.runUntil(() => hasEnded, { withinMs: PATIENCE_MS })) return await work;
    throw new Error(`no end within ${PATIENCE_MS} ms`);
  }
}

/** Head office or a site. */
export abstract class Place {
  readonly path: string;
  disk: Disk;
  /** How often its disk was wiped or restored. */
  resets = 0;
  protected readonly chain: Chain;
  readonly #options: PlaceOptions;
  #process: Process | null = null;

  constructor(chain: Chain, path: string, options: PlaceOptions) {
    this.chain = chain;
    this.path = path;
    this.disk = new Disk(chain.clock);
    this.#options = options;
  }

  /** The latest one, which may be dead. */
  get process(): Process {
    if (this.#process === null) throw new Error(`${this.path} was never started`);
    return this.#process;
  }

  get queue(): Tasks {
    return this.process.queue;
  }

  /** Kills its process, if it has one, and starts another. That exits when one of its nodes has ended. */
  async start(): Promise<this> {
    this.#process?.host.kill();
    this.chain.processes += 1;
    const host = this.chain.network.host(this.path, { wallSkewMs: this.#options.wallSkewMs ?? 0 });
    const { root, node } = this.createNodes(host);
    const process = { host, root, node, queue: tasks(root) };
    this.#process = process;
    void Promise.race([root.ended, node.ended]).then(() => host.clock.setTimeout(() => host.kill(), EXIT_MS));
    await Promise.all([root.start(), node.start()]);
    if (host.isAlive) this.boot(process);
    return this;
  }

  /** Stops its process in good order. */
  async stop(): Promise<void> {
    const { host, root, node } = this.process;
    await Promise.all([root.stop(), node.stop()]);
    host.kill();
  }

  /** Kills its process, and replaces its disk by a backup or an empty one. */
  reset(backup?: Disk): void {
    this.disk = backup?.backUp() ?? new Disk(this.chain.clock);
    this.resets += 1;
    this.process.host.kill();
  }

  protected abstract createNodes(host: SimulatedHost): Pick<Process, "root" | "node">;

  protected boot(process: Process): void {
    this.#options.boot?.(process, this);
  }

  protected optionsAt({ transport, clock, random }: SimulatedHost): Omit<NodeOptions, "path"> {
    return { transport, clock, random, logger: this.#options.logger ?? "silent", shutdownTimeoutMs: 1_000 };
  }

  protected createRoot(host: SimulatedHost, options: Omit<NodeOptions, "transport">): Node {
    const hosted = hosting(this.disk.mountAt(host), { leaseMs: LEASE_MS, ...this.#options.services });
    return createNode({ ...this.optionsAt(host), ...options, ...hosted });
  }
}

export class Office extends Place {
  readonly #confine: Pick<NodeOptions, "confine">;

  constructor(chain: Chain, { confine, ...options }: PlaceOptions & Pick<NodeOptions, "confine"> = {}) {
    super(chain, OFFICE, options);
    this.#confine = confine === undefined ? {} : { confine };
  }

  protected createNodes(host: SimulatedHost): Pick<Process, "root" | "node"> {
    const root = this.createRoot(host, { path: OFFICE, ...this.#confine });
    return { root, node: root };
  }
}

export class Site extends Place {
  link: TaskLink | null = null;
  readonly #linked: LinkTasksOptions;

  constructor(chain: Chain, id: string, linked: LinkTasksOptions, options: PlaceOptions = {}) {
    super(chain, `${OFFICE}.${id}`, options);
    this.#linked = linked;
  }

  /** Replaces the link in the running process. */
  async relink(): Promise<void> {
    const { root, node } = this.process;
    const former = this.link;
    if (former === null) return;
    await former.close();
    if (this.link === former) this.link = linkQueues(root, node, this.#linked);
  }

  protected createNodes(host: SimulatedHost): Pick<Process, "root" | "node"> {
    const ownNetwork = new SimulatedNetwork({ clock: this.chain.clock, random: host.random });
    const inner = ownNetwork.host(SITE_ROOT, { wallSkewMs: host.clock.wallNow() - this.chain.clock.wallNow() });
    host.onKilled(() => inner.kill());
    const root = this.createRoot(inner, { path: SITE_ROOT });
    const node = createNode({ ...this.optionsAt(host), path: this.path, autonomous: true });
    this.link = null;
    return { root, node };
  }

  protected override boot(process: Process): void {
    this.link = linkQueues(process.root, process.node, this.#linked);
    super.boot(process);
  }
}
