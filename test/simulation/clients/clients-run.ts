/**
 * Clients that call, are called, take a lock and follow the tree, while every process is killed, stopped and cut off. Rules:
 * a plain call runs at most once, and not at all if it is `notStarted`; handlers know their true caller; no two clients are sure of the
 * lock; faults of clients change nothing in the tree; once faults end, every client is served and its view is the truth.
 */
import {
  type Client,
  CommandError,
  createClient,
  createNode,
  type Endpoint,
  type HandlerContext,
  memoryLog,
  type TreeView,
} from "../../../src/index.js";
import { type HeldLock, hosting, locks } from "../../../src/services.js";
import { type Here, SimulatedWorld } from "../../../src/testing/world/simulated-world.js";

const PATHS = ["shop", "shop.a", "shop.a.x", "shop.a.y", "shop.b"];
const NAMES = ["one", "two", "three"];

interface User {
  readonly client: Client;
  view?: TreeView;
  held?: HeldLock;
  servedAtMs: number;
}

export class ClientsRun {
  readonly world: SimulatedWorld;
  readonly #users = new Map<string, User>();
  readonly #ran = new Set<number>();
  readonly #refused = new Set<number>();
  #broken: string | null = null;
  #calls = 0;
  #steps = 0;

  constructor(seed: number) {
    this.world = new SimulatedWorld({ seed });
  }

  breaks(what: string): void {
    this.#broken ??= what;
  }

  async run() {
    const { world } = this;
    for (const path of PATHS) world.process(path, (here) => this.#node(path, here));
    for (const name of NAMES) world.client(name, (here) => this.#client(name, here));
    await world.run(2_000);
    await this.#harmClients();
    world.network.setFaults({ drop: world.random() * 0.1, duplicate: 0.02 });
    await world.shake({ forMs: 30_000, intervalMs: 1_500, longestMs: 25_000, check: () => void this.#steps++ });
    const healedAtMs = world.clock.now();
    for (let second = 0; second < 90 && this.#lack(healedAtMs) !== null; second++) await world.run(1_000);
    this.#broken ??= this.#lack(healedAtMs);
    if ([...this.#refused].some((id) => this.#ran.has(id))) this.breaks("a call that was notStarted ran");
    const recoveryMs = world.clock.now() - healedAtMs;
    return {
      broken: this.#broken,
      steps: this.#steps,
      calls: this.#calls,
      nodes: PATHS.length,
      handovers: 0,
      recoveryMs,
    };
  }

  /** The root and its log live through this, so that the lock has to hold. */
  async #harmClients(): Promise<void> {
    const check = (): void => {
      const { state, nodes } = this.world.node("shop").status;
      if (state !== "SYNCHRONIZED" || nodes !== PATHS.length)
        this.breaks(`clients made the root ${state}, with ${nodes} nodes`);
      const sure = [...this.#users].filter(
        ([name, { held }]) => this.world.host(name).isAlive && held?.signal.aborted === false,
      );
      if (sure.length > 1) this.breaks("two clients are sure of the lock");
    };
    const faults = ["kill", "disconnect", "hold", "isolate"] as const;
    await this.world.shake({ forMs: 20_000, intervalMs: 3_000, longestMs: 30_000, processes: NAMES, faults, check });
  }

  readonly #commands = {
    work: ({ id, from }: { id: number; from: string }, { caller }: HandlerContext): void => {
      if (this.#ran.has(id)) this.breaks("a call ran twice");
      if (caller !== from) this.breaks(`a call of ${from} came as one of ${caller}`);
      this.#ran.add(id);
    },
  };

  #node(path: string, here: Here) {
    const hosted = path === "shop" ? hosting(memoryLog({ clock: here.clock })) : {};
    const node = createNode({ path, version: path, commands: this.#commands, ...hosted, ...here });
    node.on("node.fenced", () => here.clock.setTimeout(() => this.world.restart(path), 100));
    this.#repeat(node, 2_000, () => this.#call(node));
    return node;
  }

  #client(name: string, here: Here): Client {
    const client = createClient({ root: "shop", name: "web", commands: this.#commands, ...here });
    const user: User = { client, servedAtMs: 0 };
    this.#users.set(name, user);
    this.#repeat(client, 300, () => this.#call(client).then(() => (user.servedAtMs = this.world.clock.now())));
    this.#repeat(client, 1_000, async () => (user.view ??= await client.followTree("shop")));
    this.#repeat(client, 1_000, async () => {
      const { held } = user;
      delete user.held;
      if (held === undefined) user.held = await locks(client).acquire("stock");
      else await held.release();
    });
    return client;
  }

  #repeat(endpoint: Endpoint, pauseMs: number, act: () => Promise<unknown>): void {
    const again = (): void => this.#repeat(endpoint, pauseMs, act);
    endpoint.clock.setTimeout(() => void act().then(again, again), 1 + this.world.random() * pauseMs);
  }

  async #call(from: Endpoint): Promise<void> {
    const id = ++this.#calls;
    const targets = [...PATHS, ...Array.from(this.#users.values(), ({ client }) => client.path)];
    try {
      await from.call(targets[Math.floor(this.world.random() * targets.length)] ?? "", "work", { id, from: from.path });
      if (!this.#ran.has(id)) this.breaks("a call completed that never ran");
    } catch (error) {
      if (error instanceof CommandError && error.status === "notStarted") this.#refused.add(id);
      throw error;
    }
  }

  /** What is not yet as it has to be without faults. */
  #lack(sinceMs: number): string | null {
    const truth = PATHS.map((path) => [path, "SYNCHRONIZED", this.world.node(path).epoch, path, ""]).join(" ");
    for (const [name, { view, servedAtMs }] of this.#users) {
      const seen = view
        ?.list()
        .map((row) => [row.path, row.state, row.epoch, row.version, row.unseen])
        .join(" ");
      if (servedAtMs <= sinceMs) return `client ${name} is not served`;
      if (seen !== truth) return `client ${name} sees ${seen} instead of ${truth}`;
    }
    return this.world.node("shop").clients().length === NAMES.length ? null : "the root keeps dead clients";
  }
}
