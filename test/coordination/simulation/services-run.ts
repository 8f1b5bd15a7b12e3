/**
 * One seed: candidates for a root, nodes below it whose users lock, meet, lead, write and watch, and all that can happen to their
 * processes, their network and their log. What must always hold is checked after every step.
 */
import { createNode, type Node, type Random } from "../../../src/index.js";
import { codeOf } from "../../../src/base/mishaps.js";
import { locks } from "../../../src/services.js";
import { seededRandom, SimulatedClock, type SimulatedHost, SimulatedNetwork } from "../../../src/testing/index.js";
import { type Connection, simulatedLog } from "../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../log/simulation/simulated-server.js";
import { Truth } from "../../log/simulation/truth.js";
import { BarrierUsers } from "./barrier-users.js";
import { Candidates } from "./candidates.js";
import { ClockJumps } from "./clock-jumps.js";
import { CounterUsers } from "./counter-users.js";
import { ElectionUsers } from "./election-users.js";
import { extentOf } from "./extent.js";
import { Harm, type Place } from "./harm.js";
import { LockUsers } from "./lock-users.js";
import type { Leaf, Stage, Users } from "./stage.js";
import { StatusUsers } from "./status-users.js";
import { StoreUsers, Watchers } from "./store-users.js";

export interface ServicesRunResult {
  /** What was broken first; null for nothing. */
  readonly broken: string | null;
  readonly steps: number;
  /** That users have ended as they wanted. */
  readonly operations: number;
  readonly terms: number;
  readonly snapshots: number;
  readonly faults: number;
  /** Until all services work again after the faults. */
  readonly recoveryMs: number;
}

/** A dead process's lease, a barrier's patience, and a new root before that. */
const RECOVERY_MS = 60_000;
const DRIFT = 0.02;

/** What may become of an operation while there are faults. */
const EXPECTED: ReadonlySet<unknown> = new Set(["LEASE_LOST", "WAIT_TIMED_OUT", "BARRIER_BROKEN", "REQUEST_REFUSED"]);

export class ServicesRun implements Stage {
  readonly random: Random;
  /** What happened, the latest last. */
  readonly journal: string[] = [];
  readonly #clock = new SimulatedClock();
  readonly #network: SimulatedNetwork;
  readonly #truth: Truth;
  readonly #server: SimulatedServer;
  readonly #candidates: Candidates;
  readonly #harm: Harm;
  readonly #jumps: ClockJumps;
  readonly #users: readonly Users[];
  readonly #served = new Map<Users, number>();
  readonly #leaves = new Map<string, Leaf>();
  /** The latest node of each process. */
  readonly #nodes = new Map<SimulatedHost, Node>();
  readonly #faultsMs: number;
  #broken: string | null = null;
  #names = 0;
  #snapshots = 0;

  constructor(seed: number) {
    const extent = extentOf(seed);
    this.#faultsMs = extent.faultsMs;
    this.random = seededRandom(seed * 2 + 1);
    this.#network = new SimulatedNetwork({ clock: this.#clock, random: seededRandom(seed * 2) });
    this.#truth = new Truth(this);
    this.#server = new SimulatedServer(this.#clock, this.random, this.#truth);
    this.#candidates = new Candidates(this, this.#truth);
    const leaves = Array.from({ length: extent.leaves }, (_, place) => `shop.l${place}`);
    const places = [...Array.from({ length: extent.candidates }, () => "shop"), ...leaves];
    const world = { clock: this.#clock, network: this.#network, server: this.#server, truth: this.#truth };
    const stop = async (host: SimulatedHost): Promise<void> => this.#nodes.get(host)?.stop({ timeoutMs: 2_000 });
    this.#harm = new Harm({ ...world, stage: this, paths: places, start: (path) => this.#start(path), stop });
    this.#jumps = new ClockJumps(this.#clock, seed, 86_400_000);
    const services = [
      [new LockUsers(this)],
      [new ElectionUsers(this)],
      [new BarrierUsers(this, leaves)],
      [new StoreUsers(this), new Watchers(this)],
      [new CounterUsers(this), new StatusUsers(this)],
    ];
    this.#users = services.filter((_, place) => extent.hasAllServices || place === seed % services.length).flat();
  }

  get nowMs(): number {
    return this.#clock.now();
  }

  get hasLost(): boolean {
    return this.#harm.hasLost;
  }

  breaks(what: string): void {
    if (this.#broken === null) this.note(`BROKEN: ${what}`);
    this.#broken ??= `${Math.round(this.nowMs)} ms: ${what}`;
  }

  note(what: string): void {
    this.journal.push(`${Math.round(this.nowMs)} ${what}`);
  }

  isLiving(name: string): boolean {
    return [...this.#leaves.values()].some((leaf) => leaf.name === name && leaf.host.isAlive);
  }

  async run(): Promise<ServicesRunResult> {
    this.#harm.begin();
    while (this.nowMs < this.#faultsMs && this.#broken === null) {
      await this.#watch(200 + this.random() * 3_000);
      this.#harm.do();
      const jump = this.#jumps.maybeJump(this.#harm.hostsWithFreeClocks);
      if (jump !== null) this.note(jump);
    }
    const healedMs = this.nowMs;
    this.#harm.end();
    await this.#watch(RECOVERY_MS, () => !this.#harm.isStopping);
    const before = new Map(this.#served);
    const isServed = (users: Users): boolean => (this.#served.get(users) ?? 0) > (before.get(users) ?? 0);
    await this.#watch(RECOVERY_MS, () => this.#users.every(isServed));
    const recoveryMs = this.nowMs - healedMs;
    const idle = this.#users.filter((users) => !isServed(users));
    if (idle.length > 0)
      this.breaks(`${idle.map(({ constructor }) => constructor.name).join(", ")} are not served any more`);
    await this.#conclude();
    const { terms, snapshots } = this.#truth;
    const operations = [...this.#served.values()].reduce((sum, count) => sum + count, 0);
    const { faults } = this.#harm;
    return { broken: this.#broken, steps: this.#clock.steps, operations, terms, snapshots, faults, recoveryMs };
  }

  async #conclude(): Promise<void> {
    const [leaf] = this.#leaves.values();
    if (leaf === undefined || this.#broken !== null) return;
    let [isDone, hasEnded] = [false, false];
    const all = Promise.all(this.#users.map((users) => users.conclude(leaf)));
    const failed = (error: unknown): void => {
      if (codeOf(error) !== "NODE_ENDED") this.breaks(`at the end: ${String(error)}`);
      else hasEnded = true;
    };
    void all.catch(failed).finally(() => (isDone = true));
    await this.#watch(RECOVERY_MS, () => isDone);
    if (hasEnded) return this.#concludeWithSuccessor(leaf);
    if (!isDone) this.breaks("the last questions were not answered");
    this.#truth.checkFrom(this.#server.first);
  }

  /** The leaf that asks the last questions may just have joined a deposed root, and is then fenced and replaced. */
  async #concludeWithSuccessor(ended: Leaf): Promise<void> {
    const isReplaced = (): boolean => this.#leaves.get(ended.node.path) !== ended;
    await this.#watch(RECOVERY_MS, isReplaced);
    if (isReplaced()) await this.#conclude();
    else this.breaks(`at the end: ${ended.name} has ended`);
  }

  async #watch(ms: number, isOver = (): boolean => false): Promise<void> {
    await this.#clock.runUntil(() => this.#check() || isOver(), { withinMs: ms });
  }

  /** What must hold after every step. */
  #check(): boolean {
    this.#candidates.check();
    for (const users of this.#users) users.check?.();
    if (this.#truth.snapshots > this.#snapshots) {
      this.#snapshots = this.#truth.snapshots;
      this.#truth.checkFrom(this.#server.first);
    }
    return this.#broken !== null;
  }

  #start(path: string): Place {
    const clockRate = 1 + (this.random() - 0.5) * DRIFT * 0.98;
    const wallSkewMs = (this.random() - 0.5) * 2_000;
    const host = this.#network.host(`${path}-${++this.#names}`, { clockRate, wallSkewMs });
    const connection: Connection = { cutUntilMs: 0 };
    if (path === "shop") {
      const log = simulatedLog(this.#server, host, connection);
      const onRoot = (root: Node): void => this.#useAtRoot(root, host);
      this.#candidates
        .stand({ host, log, onRoot })
        .catch((error: unknown) => this.breaks(`${host.name}: ${textOf(error)}`));
    } else this.#startLeaf(path, host);
    return { path, host, connection };
  }

  #startLeaf(path: string, host: SimulatedHost): void {
    const { clock, random, transport } = host;
    const node = createNode({ path, clock, random, transport });
    node.on("node.fenced", () => {});
    const leaf = this.#userOf(node, host, host.name);
    this.#leaves.set(path, leaf);
    void node.start();
    void node.ended.then((reason) => {
      this.note(`${host.name} ended: ${reason}`);
      // As a process manager does: a deposed root may have given it an outdated epoch (docs/concepts/guarantees.md).
      if (reason === "fenced" && this.#leaves.get(path) === leaf) this.#harm.replace(path);
    });
    for (const users of this.#users) void this.#use(users, leaf);
  }

  /** Roots use their own services too. The barrier's participants are the leaves. */
  #useAtRoot(root: Node, host: SimulatedHost): void {
    const user = this.#userOf(root, host, `${host.name}/${++this.#names}`);
    // A service that is used before `start()` registers its stop hook before the host does.
    if (this.random() < 0.5) locks(root);
    const unsubscribe = root.on("state.changed", () => {
      unsubscribe();
      for (const users of this.#users) if (!(users instanceof BarrierUsers)) void this.#use(users, user);
    });
  }

  #userOf(node: Node, host: SimulatedHost, name: string): Leaf {
    this.#nodes.set(host, node);
    const pause = (ms: number): Promise<void> => new Promise((resolve) => void host.clock.setTimeout(resolve, ms));
    return { name, node, host, pause };
  }

  async #use(users: Users, leaf: Leaf): Promise<void> {
    for (;;) {
      await leaf.pause(this.random() * 1_000);
      try {
        await users.use(leaf);
        // A root may serve itself while no leaf reaches it.
        if (leaf.node.path !== "shop") this.#served.set(users, (this.#served.get(users) ?? 0) + 1);
      } catch (error) {
        if (codeOf(error) === "NODE_ENDED") return;
        if (!EXPECTED.has(codeOf(error))) return this.breaks(`${leaf.name}: ${textOf(error)}`);
      }
    }
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
