/** One seed of the simulation of rooms: two to six replicas, on narrow links in every third seed. */
import { SimulatedWorld } from "../../../../../src/testing/world/simulated-world.js";
import { Dice } from "../../../../simulation/routes/setup.js";
import type { SeedReport } from "../../../../simulation/seed-worker.js";
import { Conditions } from "../conditions.js";
import { Faults } from "../faults.js";
import { Fleet, type Stage } from "../fleet.js";
import { History, type Setup } from "../history.js";
import { kindsOf } from "../machines.js";
import { isFullSize, playSeed, until } from "../play.js";
import { PROMPT_MS } from "./links.js";
import { checkRooms } from "./rules.js";
import { RoomWorkload } from "./workload.js";

const IDS = ["a", "b", "c", "d", "e", "f", "g", "h"];
/** `length` is the time in which faults begin, as a multiple of `failoverMs`. */
const FULL = { replicas: [3, 4, 6], acts: 60, length: 4, faults: [1, 1, 2, 3] };
const SMALL = { replicas: [2, 3, 3, 3, 4], acts: 15, length: 1.5, faults: [1, 1, 2] };

export class RoomRun {
  readonly history: History;
  readonly #seed: number;
  readonly #stage: Stage;
  readonly #fleet: Fleet;
  readonly #workload: RoomWorkload;

  constructor(seed: number) {
    const world = new SimulatedWorld({ seed, network: seed % 2 === 0 ? { duplicate: 0.05, reorder: true } : {} });
    const dice = new Dice(world.random);
    const setup: Setup = {
      failoverMs: dice.pick([3_000, 10_000]),
      restart: "transient",
      ids: IDS,
      hasDurable: false,
      ...(seed % 3 === 1 && { linkBytesPerMs: dice.pick([250, 1_000]) }),
    };
    this.history = new History(setup, () => world.clock.now());
    this.#seed = seed;
    this.#stage = { world, dice, history: this.history, kinds: kindsOf(this.history) };
    this.#fleet = new Fleet(this.#stage);
    this.#workload = new RoomWorkload(this.#stage, this.#fleet);
  }

  async run(): Promise<SeedReport> {
    const report = await playSeed(this.#seed, this.#stage, this.#fleet, () => this.#play());
    return { ...report, calls: this.#workload.records.calls.length };
  }

  async #play(): Promise<void> {
    const { world, dice, history } = this.#stage;
    const fleet = this.#fleet;
    const workload = this.#workload;
    const faults = new Faults(this.#stage, fleet);
    const size = isFullSize(this.#seed) ? FULL : SMALL;
    const replicas = dice.pick(size.replicas);
    const forMs = size.length * history.setup.failoverMs;
    const sometime = (act: () => void): void => void world.clock.setTimeout(act, dice.random() * forMs);
    const strike = (): void => {
      // Broadcasts are on their way when the fault begins, and more follow late in it.
      for (const member of fleet.serving) if (dice.chance(0.6)) workload.actIn(member, "broadcast");
      world.clock.setTimeout(() => faults.inject(), 10 * dice.random());
      world.clock.setTimeout(() => this.#probe(), 1.15 * history.setup.failoverMs);
    };
    history.note(`rooms: ${JSON.stringify(history.setup)}`);
    fleet.onKilled = (member) => workload.killed(member);
    fleet.onServing = (member) => dice.chance(0.7) && workload.actIn(member, "enter");
    for (let left = replicas; left > 0; left--) fleet.add();
    await until(this.#stage, "the replicas serve", () => fleet.serving.length === replicas);
    for (let left = size.acts; left > 0; left--) sometime(() => workload.act());
    for (let left = dice.pick(size.faults); left > 0; left--) sometime(strike);
    if (dice.chance(0.6)) sometime(() => this.#burst());
    await world.run(forMs + 10);
    await until(this.#stage, "the faults are over", () => history.faults.every(({ toMs }) => toMs < Infinity));
    await world.run(Math.max(0, new Conditions(history).settledMs - history.now()) + PROMPT_MS + 1);
    this.#probe();
    await world.run(PROMPT_MS + 100);
    checkRooms(history, workload.records);
  }

  #probe(): void {
    const { serving } = this.#fleet;
    this.#workload.readAll();
    if (serving.length > 0) this.#workload.actIn(this.#stage.dice.pick(serving), "broadcast");
  }

  /** Fills a narrow link for seconds. It counts as a fault for twice the time that one copy for each replica needs. */
  #burst(): void {
    const { dice, history } = this.#stage;
    const { linkBytesPerMs } = history.setup;
    const { serving } = this.#fleet;
    if (linkBytesPerMs === undefined || serving.length < 2) return;
    const sender = dice.pick(serving);
    const forMs = dice.pick([1_000, 8_000]);
    const fromMs = history.now();
    // A frozen sender would begin later.
    if (!new Conditions(history).runs(sender.name, fromMs, fromMs)) return;
    history.faults.push({ kind: "burst", replicas: [], fromMs, toMs: fromMs + 2 * forMs, hitsRoot: false });
    history.note(`FAULT burst of ${sender.name}, which fills its link for ${forMs} ms`);
    this.#workload.burst(sender, (forMs * linkBytesPerMs) / (serving.length - 1));
  }
}
