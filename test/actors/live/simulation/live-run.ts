/** One seed of the simulation of live actors: work under faults, the recovery from them, and the verdict. */
import type { ActorsOf } from "../../../../src/actors.js";
import { SimulatedWorld } from "../../../../src/testing/world/simulated-world.js";
import { Dice } from "../../../simulation/routes/setup.js";
import type { SeedReport } from "../../../simulation/seed-worker.js";
import { Conditions } from "./conditions.js";
import { Faults } from "./faults.js";
import { Fleet, type Member, type Stage } from "./fleet.js";
import { History, type Setup } from "./history.js";
import { DESK, kindsOf } from "./machines.js";
import { isFullSize, playSeed, until } from "./play.js";
import { Rules } from "./rules.js";
import { Workload } from "./workload.js";

const IDS = ["a", "b", "Köln/CP 7.a", "d"];
/** `length` is the time in which faults begin, as a multiple of `failoverMs`. */
const FULL = { acts: 80, length: 5, faults: [1, 1, 2, 3, 5] };
const SMALL = { acts: 20, length: 1, faults: [1, 1, 2] };

export class LiveRun {
  readonly history: History;
  readonly #seed: number;
  readonly #stage: Stage;
  readonly #fleet: Fleet;

  constructor(seed: number) {
    const world = new SimulatedWorld({ seed, network: seed % 2 === 0 ? { duplicate: 0.05, reorder: true } : {} });
    const dice = new Dice(world.random);
    const setup: Setup = {
      failoverMs: dice.pick([3_000, 10_000]),
      restart: dice.pick(["temporary", "transient"]),
      ids: IDS.slice(0, dice.pick([2, 4])),
      hasDurable: seed % 3 === 0,
    };
    this.history = new History(setup, () => world.clock.now());
    this.#seed = seed;
    this.#stage = { world, dice, history: this.history, kinds: kindsOf(this.history) };
    this.#fleet = new Fleet(this.#stage);
  }

  run(): Promise<SeedReport> {
    return playSeed(this.#seed, this.#stage, this.#fleet, () => this.#play());
  }

  async #play(): Promise<void> {
    const { world, dice, history } = this.#stage;
    const fleet = this.#fleet;
    const workload = new Workload(this.#stage, fleet);
    const faults = new Faults(this.#stage, fleet);
    const size = isFullSize(this.#seed) ? FULL : SMALL;
    const forMs = size.length * history.setup.failoverMs;
    const sometime = (act: () => void): void => void world.clock.setTimeout(act, dice.random() * forMs);
    const strike = (): void => {
      if (this.#seed % 2 === 0) return faults.inject();
      // Random calls are rarely on their way when a fault begins.
      workload.callAll("send");
      world.clock.setTimeout(() => faults.inject(), 5 + 20 * dice.random());
    };
    history.note(JSON.stringify(history.setup));
    fleet.onServing = (member) => {
      workload.watch(member).catch((error: unknown) => history.breaks("found", `a watch failed: ${String(error)}`));
    };
    for (let left = 3; left > 0; left--) fleet.add();
    await until(this.#stage, "the replicas serve", () => fleet.serving.length === 3);
    if (history.setup.hasDurable) await this.#settle("the desk exists", this.#anyActors().create(DESK));
    for (let left = size.acts; left > 0; left--) sometime(() => workload.act());
    for (let left = dice.pick(size.faults); left > 0; left--) sometime(strike);
    if (dice.chance(0.3)) sometime(() => faults.jumpClock());
    await world.run(forMs);
    await until(this.#stage, "the faults are over", () => history.faults.every(({ toMs }) => toMs < Infinity));
    await world.run(Math.max(1_000, new Conditions(history).settledMs - history.now()));
    workload.callAll("get");
    await world.run(3_100);
    if (history.setup.hasDurable) await this.#readNotes();
    new Rules(history).check();
  }

  /** Durable actors may need longer to recover than live ones. */
  async #readNotes(): Promise<void> {
    const { history, world } = this.#stage;
    const survivors = new Set(this.#fleet.serving.map(({ name }) => name));
    for (let tries = 0; tries < 20; tries++) {
      const read = this.#anyActors().get(DESK);
      await this.#settle(
        "the desk answers",
        read.then((view) => (history.notes = (view?.context as { notes: number[] } | undefined)?.notes ?? [])),
      );
      const sent = history.starts.flatMap(({ replica, notes }) => (survivors.has(replica) ? notes : []));
      if (sent.every((number) => history.notes.includes(number))) return;
      await world.run(1_000);
    }
  }

  #anyActors(): ActorsOf {
    return (this.#fleet.serving[0] as Member).app.actors.of(this.#stage.kinds.desk);
  }

  async #settle(what: string, work: Promise<unknown>): Promise<void> {
    let isDone = false;
    work
      .catch((error: unknown) => this.history.breaks("messages", `it is not so that ${what}: ${String(error)}`))
      .finally(() => (isDone = true))
      .catch(() => {});
    await until(this.#stage, what, () => isDone);
  }
}
