/**
 * One seed: candidates for a root with a board, and processes below it that create and run tasks. They are killed, stopped, cut off
 * and deployed anew; messages are lost, doubled and late.
 */
import { createNode, type Random } from "../../../src/index.js";
import { seededRandom, SimulatedClock, SimulatedNetwork } from "../../../src/testing/index.js";
import { simulatedLog } from "../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../log/simulation/simulated-server.js";
import { Truth } from "../../log/simulation/truth.js";
import type { SeedReport } from "../../simulation/seed-worker.js";
import { Candidates } from "../../coordination/simulation/candidates.js";
import { Harm, type Place } from "../../coordination/simulation/harm.js";
import { type Leaf, pick, type Stage } from "../../coordination/simulation/stage.js";
import { simulatedBacklog } from "../backlog/simulation/simulated-backlog.js";
import { SimulatedTable } from "../backlog/simulation/simulated-table.js";
import { BoardUsers } from "./board-users.js";
import { ENDED_MAX } from "./flow-users.js";
import { AGEING_MS } from "./orders.js";
import { wrongClock } from "./wrong-clock.js";

interface Size {
  readonly roots: readonly string[];
  readonly leaves: readonly [string, ...string[]];
  readonly faultsMs: number;
  /** Between two faults, at most. */
  readonly calmMs: number;
}

/** Every tenth seed is large. */
const LARGE: Size = {
  roots: ["shop", "shop"],
  leaves: ["shop.l0", "shop.l1", "shop.l2"],
  faultsMs: 9_000,
  calmMs: 2_000,
};
const SMALL: Size = { roots: ["shop"], leaves: ["shop.l0", "shop.l1"], faultsMs: 3_000, calmMs: 1_500 };

/** From the end of the faults until every task has ended. */
const REST_MS = 90_000;

function ignore(): void {}

export class BoardRun implements Stage {
  readonly random: Random;
  readonly journal: string[] = [];
  readonly hasLost = false;
  readonly #seed: number;
  readonly #size: Size;
  readonly #clock = new SimulatedClock();
  readonly #truth = new Truth(this);
  readonly #candidates: Candidates;
  readonly #network: SimulatedNetwork;
  readonly #server: SimulatedServer;
  readonly #users: BoardUsers;
  /** The roots of every fourth seed have a backlog, and keep their ended tasks there. */
  readonly #table: SimulatedTable | null;
  /** The latest at each path. */
  readonly #leaves = new Map<string, Leaf>();
  readonly #broken: { invariant: string; what: string; atMs: number }[] = [];
  #processes = 0;

  constructor(seed: number) {
    this.#seed = seed;
    this.#size = seed % 10 === 1 ? LARGE : SMALL;
    this.random = seededRandom(2 * seed);
    this.#network = new SimulatedNetwork({ clock: this.#clock, random: seededRandom(2 * seed + 1) });
    this.#server = new SimulatedServer(this.#clock, this.random, this.#truth);
    const hasOrders = seed % 3 === 0;
    const tasks = { endedMax: ENDED_MAX, ...(hasOrders && { ageingMs: AGEING_MS }) };
    this.#table = seed % 4 === 2 ? new SimulatedTable(this.#clock, seededRandom(-seed)) : null;
    const backlog = this.#table !== null && { backlog: simulatedBacklog(this.#table) };
    this.#candidates = new Candidates(this, this.#truth, { leaseMs: 2_000, tasks, ...backlog });
    this.#users = new BoardUsers(this, { hasOrders, hasImports: seed % 5 === 2 || seed % 20 === 1 });
  }

  get nowMs(): number {
    return this.#clock.now();
  }

  note(what: string): void {
    this.journal.push(`${this.nowMs.toFixed(0)} ${what}`);
  }

  breaks(what: string): void {
    this.note(`BROKEN: ${what}`);
    this.#broken.push({ invariant: what.split("\n", 1).join(), what, atMs: this.nowMs });
  }

  async run(): Promise<SeedReport> {
    const { roots, leaves, faultsMs, calmMs } = this.#size;
    const world = { stage: this, clock: this.#clock, network: this.#network, server: this.#server, truth: this.#truth };
    const harm = new Harm({
      ...world,
      paths: [...roots, ...leaves],
      start: (path) => this.#start(path),
      isLogSafe: true,
    });
    harm.begin();
    await this.#pass(REST_MS, () => this.#users.operations > 0);
    const healedMs = this.nowMs + faultsMs;
    while (this.nowMs < healedMs && this.#broken.length === 0) {
      if (this.random() < 0.15) harm.replace(pick(this.random, ...leaves));
      else harm.do();
      await this.#pass(this.random() * calmMs);
    }
    harm.end();
    if (this.#table !== null) this.#table.isCalm = true;
    this.#users.isClosing = true;
    await this.#conclude(harm);
    const clockFault = this.#seed % 4 === 0 ? await wrongClock(this.#seed) : null;
    if (clockFault !== null) this.breaks(clockFault);
    const counts = {
      steps: this.#clock.steps,
      nodes: this.#processes,
      calls: this.#users.operations,
      handovers: this.#processes - leaves.length - roots.length,
    };
    return { seed: this.#seed, broken: this.#broken, ...counts, recoveryMs: this.nowMs - healedMs };
  }

  async #conclude(harm: Harm): Promise<void> {
    const untilMs = this.nowMs + REST_MS;
    while (this.#broken.length === 0) {
      await this.#pass(2_000);
      // Of two at a path the older one may have come last, and stayed.
      for (const [path, { host }] of this.#leaves) if (!host.isAlive) harm.replace(path);
      const faults = await this.#faults();
      if (faults.length === 0) return await this.#flood();
      if (this.nowMs > untilMs) this.breaks(faults.join("\n"));
    }
  }

  async #flood(): Promise<void> {
    let isOver = false;
    void this.#users.flood(this.#leaves.get("shop.l0") as Leaf).then(() => (isOver = true));
    await this.#pass(REST_MS, () => isOver);
  }

  async #faults(): Promise<readonly string[]> {
    const unanswered: readonly string[] = ["the board does not answer"];
    let faults = unanswered;
    const asked = this.#users.faults(this.#leaves.get("shop.l0") as Leaf, this.#leaves.size);
    void asked.catch((error: unknown) => [String(error)]).then((found) => (faults = found));
    await this.#pass(10_000, () => faults !== unanswered);
    return faults;
  }

  async #pass(withinMs: number, isOver = (): boolean => false): Promise<void> {
    await this.#clock.runUntil(() => this.#broken.length > 0 || isOver(), { withinMs });
  }

  #start(path: string): Place {
    const time = { clockRate: 0.991 + this.random() * 0.018, wallSkewMs: this.random() * 2_000 - 1_000 };
    const host = this.#network.host(`${path}-${++this.#processes}`, time);
    const place = { path, host, connection: { cutUntilMs: 0 } };
    if (path === "shop") {
      const log = simulatedLog(this.#server, host, place.connection);
      this.#candidates.stand({ host, log }).catch((error: unknown) => this.breaks(String(error)));
    } else this.#join(place);
    return place;
  }

  #join({ path, host }: Place): void {
    const { name, clock, random, transport } = host;
    const logger = { debug: ignore, info: ignore, warn: ignore, error: (fields: object) => this.#users.logged(fields) };
    const node = createNode({ path, clock, random, transport, logger });
    const leaf: Leaf = {
      name,
      node,
      host,
      pause: (ms) => new Promise((resolve) => void clock.setTimeout(resolve, ms)),
    };
    this.#leaves.set(path, leaf);
    node.on("node.fenced", () => this.note(`${name} is fenced`));
    void node.ended.then(() => host.kill());
    void node.start();
    this.#users.join(leaf);
  }
}
