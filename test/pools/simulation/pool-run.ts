/**
 * One seed: a pool of three under load from its parent and from another branch, while members are deployed and drained over a
 * network that loses, doubles and reorders. With two seeds of three, processes also crash, stall, fail and are cut off, and the
 * pool's parent is replaced.
 */
import {
  type CommandError,
  type CommandOptions,
  type Commands,
  createNode,
  type Node,
  type NodeOptions,
  pool,
  poolAt,
  type PoolOptions,
} from "../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../src/testing/world/simulated-world.js";
import type { SeedReport } from "../../simulation/seed-worker.js";
import { Ledger, type Order } from "./ledger.js";

const ROUNDS = 12;
const RECOVERY_MS = 60_000;
const POOL = "shop.orders";

export class PoolRun {
  readonly ledger = new Ledger(() => this.#world.clock.now());
  readonly #seed: number;
  readonly #world: SimulatedWorld;
  readonly #isCalm: boolean;
  readonly #options: PoolOptions;
  readonly #detection: "patient" | "fast";
  /** Names of processes: the root, and the members that are meant to serve. */
  #shop = "";
  readonly #members: string[] = [];
  /** The member of each handler that runs, and whose caller waits for it. */
  readonly #atWork = new Map<number, string>();
  /** The calls that have no `key`, to which `callsPerMemberMax` applies. */
  readonly #unkeyed = new Set<number>();
  #processes = 0;
  #deploys = 0;
  #quietAtMs = 0;

  constructor(seed: number) {
    this.#seed = seed;
    this.#world = new SimulatedWorld({ seed });
    this.#isCalm = seed % 3 === 0;
    this.#detection = this.#isCalm ? "patient" : this.#pick(["patient", "patient", "fast"]);
    this.#options = {
      serving: this.#pick(["all", "all", "one"]),
      callsPerMemberMax: this.#pick([Infinity, Infinity, 2]),
      whenEmpty: this.#isCalm ? "wait" : this.#pick(["wait", "wait", "refuse"]),
      spare: { afterFailures: 2, forMs: 500 },
    };
  }

  async run(): Promise<SeedReport> {
    const world = this.#world;
    this.ledger.note(`${this.#detection} ${JSON.stringify(this.#options)}`);
    this.#startShop();
    world.process("gate", (here) => this.#node(here, { path: "shop.gate" }));
    while (this.#members.length < 3) this.#startMember();
    await world.run(300);
    const network = { drop: this.#pick([0, 0, 0.05]), duplicate: 0.02, maxDelayMs: this.#pick([2, 20]) };
    world.network.setFaults({
      ...network,
      falseHint: this.#pick([0, 0.05]),
      missedHint: this.#pick([0, 0.5, 1]),
      reorder: this.#chance(0.3),
    });
    for (let round = 0; round < ROUNDS; round++) await this.#round();
    await world.run(Math.max(0, this.#quietAtMs - world.clock.now()));
    world.heal();
    const recoveryMs = await this.#recover();
    this.ledger.check({ isCalm: this.#isCalm });
    const { broken, orders } = this.ledger;
    const counts = { steps: world.network.stats.delivered, nodes: this.#processes, handovers: this.#deploys };
    return { seed: this.#seed, broken, calls: orders.length, recoveryMs, ...counts };
  }

  /** Something happens in the middle of a burst of calls. */
  async #round(): Promise<void> {
    for (let n = 0; n < 6; n++) this.#later(this.#pick([this.#shop, "gate"]), 30, (name) => this.#order(name));
    await this.#world.run(30 * this.#world.random());
    if (this.#chance(0.4)) this.#deploy();
    else if (!this.#isCalm && this.#chance(0.5)) this.#harm();
    await this.#world.run(this.#pick([10, 100, 600]));
  }

  #node(here: Here, options: Omit<NodeOptions, "transport">): Node {
    const node = createNode({ ...here, detection: this.#detection, shutdownTimeoutMs: 30_000, ...options });
    node.on("node.fenced", () => {});
    node.on("node.ended", ({ reason }) => this.ledger.note(`${node.path} ended: ${reason}`));
    return node;
  }

  #startShop(): void {
    this.#shop = `shop${this.#processes++}`;
    this.#world.process(this.#shop, (here) =>
      this.#node(here, { path: "shop", children: [pool("orders", this.#options)] }),
    );
  }

  /** Some have little room, some a child that does the work, and some fail. */
  #startMember(): void {
    const name = `m${this.#processes++}`;
    const kind = this.#pick(["plain", "plain", "narrow", "parent", "failing"]);
    this.ledger.note(`${name} starts: ${kind}`);
    this.#members.push(name);
    this.#world.process(name, (here) => {
      const path = `${POOL}.${name}`;
      const commands = this.#commands(name, here, kind);
      if (kind === "narrow") return this.#node(here, { path, commands, concurrency: 1, queueMax: 1 });
      if (kind !== "parent") return this.#node(here, { path, commands });
      const children = [{ id: "w", start: () => this.#node(here, { path: `${path}.w`, commands }) }];
      return this.#node(here, { path, children, commands: { work: (n, { command }) => command("w", "work", n) } });
    });
  }

  #commands(name: string, { clock }: Here, kind: string): Commands {
    const running: number[] = [];
    const work = async (n: number): Promise<string> => {
      this.#began(n, name);
      running.push(n);
      this.#checkLimits(name, kind, running);
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, this.#pick([1, 10, 100])));
      running.splice(running.indexOf(n), 1);
      this.#atWork.delete(n);
      if (kind === "failing") throw new Error("on purpose");
      return name;
    };
    return { work };
  }

  /** Handlers count whether or not their callers still wait. A member that has a child is free once it has stopped waiting. */
  #checkLimits(name: string, kind: string, running: readonly number[]): void {
    const what = `${name} runs the calls ${running.join(", ")}`;
    if (kind === "narrow" && running.length > 1) this.ledger.breaks("concurrency", what);
    const isAboveMax = running.filter((n) => this.#unkeyed.has(n)).length > (this.#options.callsPerMemberMax as number);
    if (this.#isCalm && kind !== "parent" && isAboveMax) this.ledger.breaks("callsPerMemberMax", what);
  }

  #began(n: number, name: string): void {
    this.ledger.ran(n, name);
    if (!this.#isCalm || this.#options.serving !== "one" || this.ledger.orders[n]?.isImpatient === true) return;
    const other = [...this.#atWork.values()].find((each) => each !== name);
    if (other !== undefined) this.ledger.breaks("one serves", `${name} began call ${n} while ${other} was at work`);
    this.#atWork.set(n, name);
  }

  #order(name: string): void {
    const host = this.#world.host(name);
    const [idempotent, isImpatient] = [this.#chance(0.25), this.#chance(0.15)];
    const n =
      this.ledger.orders.push({ idempotent, isImpatient, isAwaited: () => host.isAlive, ranAt: [], ends: [] }) - 1;
    // Only one process of the pool's parent remembers an id.
    const isRepeated = (this.#isCalm || name !== "gate") && this.#chance(0.2);
    const options = {
      idempotent,
      ...(this.#chance(0.3) && { key: `k${n % 5}` }),
      ...(isRepeated && { commandId: `c${n}` }),
    };
    if (options.key === undefined) this.#unkeyed.add(n);
    void this.#call(name, n, isImpatient ? { ...options, ...this.#impatience(name) } : options);
    if (isRepeated) this.#later(name, 200, () => this.#call(name, n, options));
  }

  #impatience(name: string): CommandOptions {
    if (this.#chance(0.5)) return { timeoutMs: this.#pick([5, 50]) };
    const controller = new AbortController();
    this.#later(name, 30, () => controller.abort(CANCELLED));
    return { signal: controller.signal };
  }

  async #call(name: string, n: number, options: CommandOptions): Promise<void> {
    const { ends } = this.ledger.orders[n] as Order;
    const place = ends.push(null) - 1;
    ends[place] = await this.#world
      .node(name)
      .call<string>(POOL, "work", n, options)
      .then(
        (text) => ({ status: "completed", text }),
        ({ status, message }: CommandError) => ({ status, text: message }),
      );
  }

  /** The old member does not wait for the new one: the pool may be empty for a while. */
  #deploy(): void {
    const old = this.#members.shift() as string;
    const node = this.#world.node(old);
    this.ledger.note(`${old} is to stop`);
    this.#deploys++;
    this.#startMember();
    this.#later(old, 1, () => (this.#chance(0.3) ? node.drain().then(() => node.stop()) : node.stop()));
  }

  #harm(): void {
    const world = this.#world;
    const name = this.#pick([this.#shop, ...this.#members]);
    const fault = this.#pick(["kill", "pause", "disconnect", "hold", "fail", "replace"]);
    const [host, forMs] = [world.host(name), this.#pick([200, 1_500, this.#detection === "fast" ? 3_500 : 11_000])];
    this.ledger.note(`${fault} ${name} (${forMs} ms)`);
    if (fault === "kill" || fault === "replace") return this.#replace(name, fault);
    if (fault === "fail") return this.#later(name, 1, () => world.node(name).fail("a fault"));
    this.#quietAtMs = Math.max(this.#quietAtMs, world.clock.now() + forMs);
    if (fault === "pause") return host.pause(forMs);
    if (fault === "disconnect") host.disconnect();
    world.clock.setTimeout(fault === "hold" ? world.network.hold(host.name) : () => host.reconnect(), forMs);
  }

  /** The old process is killed, or stops in a hurry beside the new one. */
  #replace(name: string, how: "kill" | "replace"): void {
    if (how === "kill") this.#world.kill(name);
    else this.#later(name, 100, () => this.#world.node(name).stop({ timeoutMs: this.#pick([20, 2_000]) }));
    if (name === this.#shop) return this.#startShop();
    this.#members.splice(this.#members.indexOf(name), 1);
    this.#startMember();
  }

  /** Returns how long it took, milliseconds. */
  async #recover(): Promise<number> {
    let lack = "";
    for (let ms = 0; ms < RECOVERY_MS; ms += 500) {
      await this.#world.run(500);
      // Of two roots that met, the older one may have won before it stopped.
      if (!this.#world.node(this.#shop).health.live) this.#startShop();
      else if ((lack = await this.#lack()) === "") return ms;
    }
    this.ledger.breaks("recovery", lack);
    return RECOVERY_MS;
  }

  /** Empty once the pool has exactly the living members, and no call is left. */
  async #lack(): Promise<string> {
    const shop = this.#world.node(this.#shop);
    if (shop.state !== "SYNCHRONIZED") return `the root is ${shop.state}`;
    if (this.ledger.orders.some(({ ends, isAwaited }) => ends.includes(null) && isAwaited())) return "calls are open";
    const status = await poolAt(shop, POOL).status();
    const idle = status.members.filter(
      ({ id, state, pending }) => this.#members.includes(id) && pending === 0 && /serving|standby/.test(state),
    );
    const isWhole = idle.length === 3 && status.members.length === 3 && idle.some(({ state }) => state === "serving");
    return isWhole && shop.child("orders")?.pending === 0
      ? ""
      : `${this.#members.join()} live: ${JSON.stringify(status)}`;
  }

  /** In a process, if and when that runs. */
  #later(name: string, withinMs: number, act: (name: string) => unknown): void {
    this.#world.host(name).clock.setTimeout(() => void act(name), withinMs * this.#world.random());
  }

  #pick<const Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#world.random() * items.length)] as Item;
  }

  #chance(probability: number): boolean {
    return this.#world.random() < probability;
  }
}

const CANCELLED = { status: "cancelled", message: "by its signal" };
