/** One seed: a head office and confined sites send each other tasks under faults, come to rest, and are judged. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { TrailEntry } from "../../../machines/tasks/reading/descriptions.js";
import { seededRandom } from "../../../src/testing/world/prng.js";
import { simulatedBacklog } from "../../tasks/backlog/simulation/simulated-backlog.js";
import { SimulatedTable } from "../../tasks/backlog/simulation/simulated-table.js";
import type { Dice } from "../fleet/dice.js";
import { History } from "../fleet/history.js";
import type { SeedReport } from "../seed-worker.js";
import { Chain, Office, type Place, type PlaceOptions, Site } from "./chain.js";
import { Faults } from "./faults.js";
import { violationsIn } from "./judge.js";
import type { LinkRule } from "./rules.js";
import { DOWN, UNGRANTED, UP, Workload } from "./workload.js";

export interface LinksReport extends SeedReport {
  readonly journal: readonly string[];
}

interface Plan {
  /** The path of the first begins that of the second. */
  readonly sites: readonly string[];
  readonly slots: number;
  /** The quota of each site. */
  readonly itemsMax: number;
  readonly tasksMax: number;
  readonly keepsEnded: boolean;
  readonly hasBacklog: boolean;
  readonly losesData: boolean;
}

const ROUNDS = 60;
const REST_MS = 400_000;
const LOOK_MS = 5_000;
const RELINK_MS = 100;
const LEFTOVER = /^tasks\.(linked|holds|kept|(withdrawn|copies|held|claims) [^:]*):/;

export function simulateLinks(seed: number): Promise<LinksReport> {
  return new LinksRun(seed).run();
}

function drawPlan(dice: Dice): Plan {
  return {
    sites: ["s1", "s10", "s2"].slice(0, dice.pick([2, 2, 3])),
    slots: dice.pick([1, 3, 100]),
    itemsMax: dice.pick([1, 3, 1_000]),
    tasksMax: dice.pick([8, 1_000, 1_000]),
    keepsEnded: dice.chance(0.4),
    hasBacklog: dice.chance(0.3),
    losesData: dice.chance(0.35),
  };
}

class LinksRun {
  readonly #seed: number;
  readonly #chain: Chain;
  readonly #history: History<LinkRule>;
  readonly #plan: Plan;
  readonly #workload: Workload;
  readonly #table: SimulatedTable;
  readonly #office: Office;
  readonly #sites: readonly Site[];
  readonly #faults: Faults;

  constructor(seed: number) {
    const chain = new Chain(seed);
    const plan = drawPlan(chain.dice);
    this.#seed = seed;
    this.#chain = chain;
    this.#plan = plan;
    this.#history = new History(chain.clock);
    this.#workload = new Workload(chain, this.#history);
    this.#table = new SimulatedTable(chain.clock, seededRandom(-seed));
    const grant = { creates: [UP], works: [DOWN], itemsMax: plan.itemsMax };
    const ofOffice = this.#optionsFor([UP, UNGRANTED]);
    const services = { ...ofOffice.services, ...(plan.hasBacklog && { backlog: simulatedBacklog(this.#table) }) };
    this.#office = new Office(chain, { ...ofOffice, services, confine: () => grant });
    const linked = { up: [UP, UNGRANTED], down: [DOWN], slots: plan.slots };
    this.#sites = plan.sites.map((id) => new Site(chain, id, linked, this.#optionsFor([DOWN])));
    this.#faults = new Faults(chain, this.#history, this.#office, this.#sites);
  }

  get #places(): readonly Place[] {
    return [this.#office, ...this.#sites];
  }

  async run(): Promise<LinksReport> {
    const history = this.#history;
    const uncaught = (error: unknown): void => history.breaks("no-uncaught", String(error));
    process.on("warning", uncaught);
    process.on("unhandledRejection", uncaught);
    await this.#play().catch(uncaught);
    await nextTurn();
    process.off("warning", uncaught);
    process.off("unhandledRejection", uncaught);
    const { clock, processes } = this.#chain;
    return {
      seed: this.#seed,
      broken: history.broken,
      journal: history.journal,
      recoveryMs: history.longestWaitMs,
      steps: clock.steps,
      nodes: processes,
      calls: this.#workload.jobs.size,
      handovers: processes - this.#places.length,
    };
  }

  #optionsFor(handled: readonly string[]): PlaceOptions {
    const { tasksMax, keepsEnded } = this.#plan;
    const retention = keepsEnded ? {} : { endedMs: 1_000, deadMs: 10_000 };
    return {
      services: { tasks: { tasksMax, reserveMax: tasksMax, interruptionsMax: 1_000, ...retention } },
      wallSkewMs: this.#chain.dice.pick([0, -90_000, 90_000]),
      boot: (process, place) => this.#workload.work(process, place, handled),
    };
  }

  async #play(): Promise<void> {
    const { dice, clock } = this.#chain;
    this.#history.note(JSON.stringify(this.#plan));
    await this.#chain.run(Promise.all(this.#places.map((place) => place.start())));
    for (let round = 0; round < ROUNDS; round++) {
      if (dice.chance(0.4)) this.#faults.restartDead();
      if (dice.chance(0.3)) this.#faults.strike(this.#plan.losesData);
      for (let count = dice.pick([0, 1, 1, 2]); count > 0; count--) this.#addJob();
      await clock.advance(dice.durationMs(2_500));
    }
    this.#history.note("the faults end");
    this.#table.isCalm = true;
    await this.#comeToRest();
    if (!this.#history.isBroken) await this.#judge();
  }

  /** A link that closes returns its originals, and an urgent task must not get their limit. */
  #addJob(): void {
    const site = this.#chain.dice.pick(this.#sites);
    const { isUrgent } = this.#workload.add(this.#office, site);
    if (!isUrgent) return;
    this.#history.note(`${site.path} will get a new link`);
    this.#chain.clock.setTimeout(() => void site.relink(), RELINK_MS);
  }

  /** A kill or a cut that waits for a message can still strike now. */
  async #comeToRest(): Promise<void> {
    const { clock } = this.#chain;
    const startMs = clock.now();
    for (let calmLooks = 0; calmLooks < 2 && !this.#history.isBroken;) {
      this.#faults.heal();
      this.#faults.restartDead();
      await clock.advance(LOOK_MS);
      if (clock.now() > startMs + 3 * LOOK_MS) this.#workload.isOver = true;
      const unrest = await this.#findUnrest();
      calmLooks = unrest === null && this.#workload.isOver ? calmLooks + 1 : 0;
      if (unrest !== null && clock.now() > startMs + REST_MS) this.#history.breaks(...unrest);
    }
    this.#history.longestWaitMs = clock.now() - startMs;
  }

  async #findUnrest(): Promise<readonly [LinkRule, string] | null> {
    for (const place of this.#places) {
      const silent = this.#chain.sleep(LOOK_MS).then(() => "it does not answer");
      const unfinished = await this.#chain.run(Promise.race([this.#unfinishedAt(place).catch(String), silent]));
      if (unfinished !== null) return ["not-lost", `at ${place.path}: ${unfinished}`];
    }
    for (const { path, disk, process } of this.#places) {
      const rows = await this.#chain.run(disk.rows(process.root.path, this.#chain.network.host("reader")));
      const left = rows.filter((row) => LEFTOVER.test(row));
      if (left.length > 0) return ["nothing-left", `${path} has ${left.join(", ")}`];
    }
    return null;
  }

  /** Returns the explanation of one unfinished task. Those without a grant would wait for ever, so it cancels them. */
  async #unfinishedAt({ queue }: Place): Promise<string | null> {
    await queue.cancelMany({ type: UNGRANTED });
    for (const state of ["running", "waiting", "limited", "delayed"] as const) {
      const [task] = await queue.list({ state, limit: 1 });
      if (task !== undefined) return `${task.id}: ${(await queue.explain(task.id)).explanation}`;
    }
    return null;
  }

  async #judge(): Promise<void> {
    const trails = new Map<Place, readonly TrailEntry[]>();
    for (const place of this.#places) trails.set(place, await this.#chain.run(trailOf(place)));
    const jobs = [...this.#workload.jobs.values()];
    const [violation] = violationsIn({ ...this.#plan, jobs, office: this.#office, trails });
    if (violation !== undefined) this.#history.breaks(...violation);
  }
}

async function trailOf({ queue }: Place): Promise<readonly TrailEntry[]> {
  const entries: TrailEntry[] = [];
  for await (const entry of queue.trail()) entries.push(entry);
  return entries;
}
