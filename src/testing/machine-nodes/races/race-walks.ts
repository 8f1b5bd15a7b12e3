/**
 * Takes long random runs with races. `RaceSearch` tries short paths first, so in a large tree it never gets to a race
 * that needs several rounds of a protocol before, between or after its deviations.
 *
 * A run here takes normal steps for a while, deviates rarely, and goes on after its last late call has arrived. Its
 * deviations are mostly of one kind, crashes or delays, because two of a kind would otherwise seldom meet.
 */
import { seededRandom } from "../../world/prng.js";
import { type Explorer, RUN_COST } from "../explorer.js";
import type { MachineRun } from "../runs/machine-run.js";
import { BEGIN_RACES, DEVIATIONS_MAX } from "./race-steps.js";
import { type RunStep, stepWithId } from "../runs/run-step.js";
import { drawWeighted, hasProgressed, StepWeights, totalOf, type WeightedStep } from "../step-weights.js";

const STEPS_MAX = 120;
/** A run takes a random number of steps before it may deviate, up to this. */
const WARM_UP_STEPS_MAX = 25;
/** The steps after the last deviation and the last late arrival, in which their harm can show. */
const FINAL_STEPS = 14;
/** A run ends after so many steps in a row that change no state and send no event. */
const IDLE_STEPS_MAX = 12;
/** After `TRIAL_RUNS`, the search gives up if the average run has fewer other steps than this. */
const BUSY_STEPS_MIN = 15;
const TRIAL_RUNS = 8;
/** The chance that the kind of a run's second deviation is drawn again. */
const REDRAW_CHANCE = 0.3;
/** The share of the runs whose deviations are crashes. */
const CRASH_SHARE = 0.4;
/** The chance of a deviation where the possible ones have their usual weight. */
const DEVIATION_CHANCE = 0.08;
/** The share of the latest step in the moving average of that weight. */
const LATEST_STEP_SHARE = 0.03;

type Mode = "crashes" | "delays";

/** How far one run has come. */
interface Progress {
  readonly warmUpSteps: number;
  readonly taken: WeightedStep[];
  mode: Mode;
  deviations: number;
  finalSteps: number;
  idleSteps: number;
}

export class RaceWalks {
  /** The steps so far, and `RUN_COST` for each run. */
  cost = 0;
  readonly #explorer: Explorer;
  readonly #random: () => number;
  readonly #weights = new StepWeights();
  readonly #usualWeights = new Map<Mode, number>();
  #canCrash = false;
  #runCount = 0;
  #busyStepCount = 0;

  constructor(explorer: Explorer, seed: number) {
    this.#explorer = explorer;
    this.#random = seededRandom(seed);
  }

  /** Goes on until its `cost` has reached this, unless the tree has no long paths. @throws NodeTestError */
  async run(costMax: number): Promise<void> {
    while (this.cost < costMax && this.#mayHaveLongPaths) await this.#walk(costMax);
  }

  /** In a protocol that ends after one round, `RaceSearch` finds more with the same steps. */
  get #mayHaveLongPaths(): boolean {
    return this.#runCount < TRIAL_RUNS || this.#busyStepCount >= BUSY_STEPS_MIN * this.#runCount;
  }

  #walk(costMax: number): Promise<void> {
    const warmUpSteps = this.#random() * WARM_UP_STEPS_MAX;
    const progress = { warmUpSteps, taken: [], mode: this.#drawMode(), deviations: 0, finalSteps: 0, idleSteps: 0 };
    this.#runCount++;
    this.cost += RUN_COST;
    return this.#explorer.roam((run) => {
      this.cost++;
      if (run.taken.length === 0) return stepWithId(run, BEGIN_RACES);
      this.#learn(run, progress);
      return isSpent(progress) || this.cost > costMax ? undefined : this.#next(run, progress);
    });
  }

  #learn(run: MachineRun, progress: Progress): void {
    const last = progress.taken.at(-1);
    if (last === undefined) return;
    this.#weights.learn(run, progress.taken);
    this.#canCrash ||= run.steps.some((step) => modeOf(step) === "crashes");
    progress.idleSteps = hasProgressed(run, last) ? 0 : progress.idleSteps + 1;
    if (progress.idleSteps === 0) this.#busyStepCount++;
    const hasLateCall = run.races.travelling.some(({ isLate }) => isLate);
    if (progress.deviations === DEVIATIONS_MAX && !hasLateCall) progress.finalSteps++;
  }

  #next(run: MachineRun, progress: Progress): RunStep | undefined {
    const { taken, mode } = progress;
    const mayDeviate = progress.deviations < DEVIATIONS_MAX && taken.length > progress.warmUpSteps;
    const allowed = run.steps.filter((step) => step.isDeviation !== true || (mayDeviate && modeOf(step) === mode));
    const next = this.#choose(this.#weights.weigh(run, allowed), mode);
    if (next === undefined) return undefined;
    taken.push(next);
    if (next.step.isDeviation === true) {
      progress.deviations++;
      if (this.#random() < REDRAW_CHANCE) progress.mode = this.#drawMode();
    }
    return next.step;
  }

  #drawMode(): Mode {
    return this.#canCrash && this.#random() < CRASH_SHARE ? "crashes" : "delays";
  }

  #choose(steps: readonly WeightedStep[], mode: Mode): WeightedStep | undefined {
    const deviations = steps.filter(({ step }) => step.isDeviation === true);
    const normal = steps.filter(({ step }) => step.isDeviation !== true);
    if (deviations.length === 0 || normal.length === 0) return drawWeighted(steps, this.#random);
    const weight = totalOf(deviations);
    const usual = (1 - LATEST_STEP_SHARE) * (this.#usualWeights.get(mode) ?? weight) + LATEST_STEP_SHARE * weight;
    this.#usualWeights.set(mode, usual);
    return drawWeighted(this.#random() < (DEVIATION_CHANCE * weight) / usual ? deviations : normal, this.#random);
  }
}

function isSpent({ taken, finalSteps, idleSteps }: Progress): boolean {
  return taken.length >= STEPS_MAX || finalSteps > FINAL_STEPS || idleSteps >= IDLE_STEPS_MAX;
}

function modeOf({ isOfDescendant }: RunStep): Mode {
  return isOfDescendant === true ? "crashes" : "delays";
}
