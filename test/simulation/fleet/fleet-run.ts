/** One seed of a fleet: a few scenarios while documents and states change, a recovery after each, and a shutdown. */
import type { NetworkFaults } from "../../../src/testing/world/simulated-network.js";
import { nextTurn } from "../../../src/testing/world/unfaked-clock.js";
import type { SeedReport } from "../seed-worker.js";
import { watchAutonomy } from "./autonomy-watch.js";
import { defectsOf, STABLE_MS } from "./checks.js";
import { Documents } from "./documents.js";
import { Fleet, isRunning, type Member } from "./fleet.js";
import { childrenOf, hasOwnMachine } from "./plan.js";
import { Reports } from "./reports.js";
import { absence, ancestorsGo, bootRace, offline, type Scenario, storm, twoCopies } from "./scenarios.js";

export interface FleetReport extends SeedReport {
  readonly journal: readonly string[];
}

const SCENARIOS = [offline, offline, twoCopies, twoCopies, twoCopies, bootRace, ancestorsGo, storm, storm, absence];
const SCENARIOS_PER_SEED = 3;

const NETWORKS: readonly NetworkFaults[] = [
  {},
  { maxDelayMs: 80 },
  { maxDelayMs: 200, reorder: true, duplicate: 0.05 },
  { maxDelayMs: 50, reorder: true, duplicate: 0.05, drop: 0.1 },
];

export async function simulateFleet(seed: number): Promise<FleetReport> {
  const fleet = new Fleet(seed);
  const { history, clock, plans } = fleet;
  const run = new FleetRun(fleet);
  const uncaught = (error: unknown): void => history.breaks("no-uncaught", String(error));
  process.on("warning", uncaught);
  process.on("unhandledRejection", uncaught);
  await run.play().catch(uncaught);
  await nextTurn();
  process.off("warning", uncaught);
  process.off("unhandledRejection", uncaught);
  const { broken, journal, longestWaitMs: recoveryMs } = history;
  return {
    seed,
    broken,
    journal,
    recoveryMs,
    steps: clock.steps,
    nodes: plans.length,
    calls: run.changes,
    handovers: 0,
  };
}

class FleetRun {
  /** How often documents and reported states were changed during faults. */
  changes = 0;
  readonly #fleet: Fleet;
  readonly #documents: Documents;
  readonly #reports: Reports;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    this.#documents = new Documents(fleet);
    this.#reports = new Reports(fleet);
    watchAutonomy(fleet);
  }

  async play(): Promise<void> {
    const fleet = this.#fleet;
    const { dice, clock, history } = fleet;
    for (const plan of dice.shuffled(fleet.plans.filter(hasOwnMachine))) {
      fleet.install(plan, "hub");
      await clock.advance(dice.durationMs(500));
    }
    await history.eventually("heals", () => defectsOf(fleet, "hq"));
    for (let i = 0; i < SCENARIOS_PER_SEED && !history.isBroken; i++) await this.#playOne(dice.pick(SCENARIOS));
    if (!history.isBroken) await this.#shutDown();
  }

  async #playOne(scenario: Scenario): Promise<void> {
    const fleet = this.#fleet;
    const { dice, history, network } = fleet;
    const site = dice.pick(fleet.within("hq").filter(({ plan }) => plan.kind === "autonomous"));
    const faults = dice.pick(NETWORKS);
    history.note(`SCENARIO ${scenario.name} of ${site.name}, network ${JSON.stringify(faults)}`);
    network.setFaults(faults);
    const stopChanges = this.#keepChanging();
    const check = await scenario(fleet, site);
    // A later change would repair what the faults have left wrong.
    stopChanges();
    network.setFaults({});
    fleet.zones.reunite();
    await history.eventually("heals", () => defectsOf(fleet, "hq"), STABLE_MS);
    check?.();
    for (const difference of this.#documents.differences("hq")) history.breaks("own-document", difference);
    for (const difference of this.#reports.differences("hq")) history.breaks("reported-state", difference);
    await this.#documents.probe(dice.pick(this.#parents()));
    await this.#reports.probe(dice.pick(fleet.within("hq")));
  }

  #parents(): Member[] {
    return this.#fleet.within("hq").filter(({ plan }) => childrenOf(this.#fleet.plans, plan.path).length > 0);
  }

  /** Returns the function that ends the changes. */
  #keepChanging(): () => void {
    const { dice, clock, members } = this.#fleet;
    const change = (): void => {
      timer = clock.setTimeout(change, dice.durationMs(2_000));
      const member = dice.pick(members);
      if (!isRunning(member) || member.host.isPaused) return;
      this.changes++;
      this.#documents.change(member);
      this.#reports.change(member);
    };
    let timer = clock.setTimeout(change, 0);
    return () => clock.clearTimeout(timer);
  }

  async #shutDown(): Promise<void> {
    const { dice, clock, history } = this.#fleet;
    const top = dice.pick(this.#parents());
    const members = this.#fleet.within(top.plan.path);
    for (const member of members) member.isDismissed = true;
    history.note(`shutdownTree of ${top.name}`);
    void top.node.shutdownTree({ timeoutMs: 5_000 });
    await clock.advance(5_000);
    for (const { name } of members.filter(isRunning)) history.breaks("explicit-shutdown", `${name} still runs`);
  }
}
